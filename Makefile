# `make help` lists the targets.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.PHONY: help site tools install control-plane helm demo test test-all test-newest test-oldest test-alerts test-argocd test-cert-manager e2e bench fuzz simulate soak long lint deny generate upstream images image bundle release deploy undeploy

CARGO ?= cargo
# A recipe escapes each blank of a path, because the shell does not expand ~ inside quotes.
blank := $() $()
# The first of these programs that is installed.
CONTAINER_ENGINE ?= $(or $(firstword $(foreach engine,docker podman buildah,$(if $(shell command -v $(engine)),$(engine)))),docker)
# $(call set_up,PROGRAMS,ARGUMENTS) provides the programs, and then runs cargo with the arguments.
set_up = CONTROL_PLANE_ASSETS=$$(tests/tools/set-up.sh $(1) -- $(CARGO) $(2)); export CONTROL_PLANE_ASSETS
all_programs = etcd kube-apiserver kube-controller-manager kubectl helm
# `sriov-operator version` prints the commit. Only install, image and release set it, because a new value compiles the crate again.
commit = SRIOV_OPERATOR_COMMIT=$(if $(wildcard .git),$(shell git describe --always --dirty --abbrev=8 --exclude '*'))
# Incremental data pays off only after an edit, so only the loop with SUBJECT writes it.
demo test test-all test-newest test-oldest test-argocd test-cert-manager generate fuzz simulate soak long: export CARGO_INCREMENTAL ?= $(if $(SUBJECT),1,0)

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

install: ## install sriov-operator and the kubectl plugin into ~/.cargo/bin, or into bin of the directory INSTALL_ROOT
	$(commit) $(CARGO) install --path . --locked --profile cli $(if $(INSTALL_ROOT),--root $(subst $(blank),\$(blank),$(strip $(INSTALL_ROOT))))

deploy: export CONTAINER_ENGINE := $(CONTAINER_ENGINE)
deploy: ## install or upgrade the operator on the cluster of kubectl; IMAGE=registry.example.com/sriov-operator is built and pushed, unless it has a tag
	@deploy/deploy.sh install

undeploy: ## uninstall the operator from the cluster of kubectl; the CRDs and your resources stay
	@deploy/deploy.sh uninstall

demo: tools ## show the operator on a real API server; KEEP=1 waits before the end, KUBECONFIG_DEMO=file uses that cluster, DEMO_SVG=file records it
	@programs=; \
	if [[ -z "$${KUBECONFIG_DEMO:-}" ]]; then programs="etcd kube-apiserver"; [[ "$${KEEP:-0}" == 0 ]] || programs+=" kubectl"; fi; \
	$(call set_up,$$programs,build --bins --example demo); \
	exec $(CARGO) run --quiet --example demo

test: tools ## run the quick tests; TIER=unit, offline, cluster or timed for a whole tier, SUBJECT=drain for all tests with this text in their name
	@exec tests/tools/run.sh core

test-all: tools ## run all tests of the four tiers
	@exec tests/tools/run.sh all

test-newest: tools ## run the cluster and the timed tests with the newest supported Kubernetes (needs Go)
	@KUBEBUILDER_ASSETS=$$(tests/tools/control-plane/build.sh); export KUBEBUILDER_ASSETS; \
	TIER="cluster timed" exec tests/tools/run.sh all

# The default is the tests in which older API servers differ. They accept fewer CEL expressions,
# lack ResourceClaims, report a missing CRD in plain text, and treat malformed metadata differently.
TESTS ?= install::installation install::rights install::service_addresses networks::rights drain::claims \
	admission::outage networks::without_multus deletion_time too_deep_for_a_list a_node_that_ends_each_watch
test-oldest: tools ## test the chart with the oldest supported Kubernetes (needs micromamba or conda); TESTS= for all cluster tests
	@threads=$$(tests/tools/threads.sh); \
	KUBEBUILDER_ASSETS=$$(tests/tools/control-plane/oldest.sh); export KUBEBUILDER_ASSETS; \
	$(call set_up,$(all_programs),test --test suite --no-run); \
	SIDE_BY_SIDE=1 exec $(CARGO) test --test suite -- --test-threads "$$threads" --skip offline:: --skip timed:: $(TESTS)

test-alerts: ## test the alerts of the chart with promtool, which comes from PATH or from the packages of Debian or Ubuntu
	@tests/tools/prometheus/test-alerts.sh

test-argocd: tools ## test renames, a revert and a pause with the real Argo CD (needs micromamba or conda)
	@tests/tools/argocd/provide.sh >/dev/null; \
	$(call set_up,$(all_programs),test --test suite --no-run); \
	exec $(CARGO) test --test suite -- --ignored procedures::gitops::commits

test-cert-manager: tools ## count the lost calls through renewals, toggles and changes of the mode with the real cert-manager (needs Go)
	@tests/tools/cert-manager/build.sh >/dev/null; \
	$(call set_up,$(all_programs),test --test suite --no-run); \
	SIDE_BY_SIDE=1 exec $(CARGO) test --test suite -- --ignored --test-threads 2 procedures::cert_manager

# Other programs set NODE in the environment, so there it does not select the test of a NIC.
e2e: ## test an installation on the cluster that KUBECONFIG names, or print how to create one; NODE=worker-0 NIC=ens1f0 tests your NIC instead
ifneq ($(NIC)$(filter command,$(origin NODE) $(origin NIC)),)
	@PYTHONPATH=tests/e2e exec python3 -B -m hardware
else
	@exec tests/e2e/run.sh
endif

bench: tools ## measure speed and memory and compare them with the limits (an hour after the build); BENCH_QUICK=1 for less, BENCH_JSON=file for machines
	@CONTROL_PLANE_ASSETS=$$(tests/tools/control-plane/build.sh); export CONTROL_PLANE_ASSETS; \
	$(CARGO) bench --profile dist --bench bench --no-run; \
	if [[ -z "$${BENCH_QUICK:-}" ]]; then export BENCH_PLOTS=$${BENCH_PLOTS-docs/images}; fi; \
	exec $(CARGO) bench --profile dist --quiet --bench bench

fuzz: tools ## test every parser with random changes of recorded inputs; FUZZ_CASES=10000 for each
	FUZZ_CASES=$${FUZZ_CASES:-10000} $(CARGO) test --test fuzz

simulate: tools ## simulate rollouts with new seeds for five minutes; SIM_SECONDS=3600, SIM_SEEDS=0..1000, SIM_SEED=7 for all writes of one seed
	$(CARGO) test --lib simulation::new_seeds -- --ignored --nocapture

soak: tools ## test everything at the same time for ten minutes; SOAK_SECONDS=60, SOAK_JSON=file for machines, SOAK_SEED=1
	@$(call set_up,etcd kube-apiserver,build --bin sriov-operator --example soak); \
	exec $(CARGO) run --quiet --example soak

long: tools ## run the tests that take minutes: certificate rotation under load, long outages of the API server, 30 drains and an alert with a real Prometheus, a real Argo CD
	@$(call set_up,$(all_programs),test --test suite --no-run); \
	LONG=1 exec $(CARGO) test --test suite -- --nocapture --include-ignored no_call_fails_during without_the_api_server_the_webhooks an_api_server_that_is_away rollout::monitoring procedures::gitops

lint: tools ## format and clippy, warnings denied
	$(CARGO) fmt --check
	$(CARGO) clippy --all-targets -- -D warnings

deny: tools ## check the licenses, sources and advisories of the dependencies
	@.ci/deny

generate: tools ## write all generated files: the CRDs, the expected objects of the templates, the rights, the manifests and parts of the pages
	$(CARGO) test --quiet --no-run --test suite
	"$${CARGO_TARGET_DIR:-target}/debug/sriov-operator" crds --directory deploy/crds
	GENERATE=1 $(CARGO) test --quiet --lib -- rules::render::tests::golden the_manual_lists_each_error the_table_of_waits the_pages_show_a_real_plan
	GENERATE=1 $(CARGO) test --quiet --test suite -- chart::object_rights chart::documents::the_readme_lists
	GENERATE=1 $(CARGO) test --quiet --test suite -- docs::generated docs::custom_resources docs::examples
	@$(call set_up,etcd kube-apiserver,test --quiet --no-run --test suite); \
	GENERATE=1 $(CARGO) test --quiet --test suite -- commands::screens
	@part=$$(mktemp); trap 'rm -f "$$part"' EXIT; \
	deploy/install-manifest.sh operator >"$$part"; cat "$$part" >deploy/install.yaml; \
	deploy/install-manifest.sh namespace-and-crds >"$$part"; cat "$$part" >deploy/namespace-and-crds.yaml

site: tools ## build the documentation site in target/site
	@docs/site.sh

upstream: ## list what the newest release of the upstream operator has and this project lacks; UPSTREAM=directory reads that checkout
	@tests/upstream/run.sh $(subst $(blank),\$(blank),$(strip $(UPSTREAM)))

images: ## update the images of the chart and the base images of the Dockerfile; KEEP_VERSIONS=1 only adds the missing digests
	@deploy/update-images.sh $(if $(filter-out 0,$(KEEP_VERSIONS)),--keep-versions)

# podman and buildah get both platforms explicitly. buildah 1.28 and podman 4.3 leave BUILDPLATFORM
# empty, and without --platform, podman reuses a base that it pulled for another architecture.
# Docker needs neither, and does not match because it indents the line.
image: ## build the container image for this machine or for IMAGE_PLATFORM=linux/arm64, with docker, podman or buildah, or with what CONTAINER_ENGINE names; FIPS=1 for the FIPS mode
	native=$$($(CONTAINER_ENGINE) version 2>/dev/null | sed -n 's|^OS/Arch: *linux/|linux/|p' | tail -n 1) || true; \
	platform=$(or $(IMAGE_PLATFORM),$$native); \
	BUILDAH_LAYERS=$${BUILDAH_LAYERS:-true} $(CONTAINER_ENGINE) build --build-arg $(commit) $(if $(FIPS),--build-arg FIPS=$(FIPS)) $(if $(image_profile),--build-arg PROFILE=$(image_profile)) $${native:+--build-arg BUILDPLATFORM=$$native} $${platform:+--platform $$platform} --tag sriov-operator:$$(awk -F '"' '/^version = / { print $$2; exit }' Cargo.toml) .

bundle: tools ## make the bundle for the Operator Lifecycle Manager in target/olm-bundle, and validate it
	@deploy/olm/bundle.sh target/olm-bundle

release: tools ## make the files of a release in target/release-files, without a registry
	@$(commit) deploy/release.sh

helm: tools ## build Helm 3 and 4 for the tests of the chart (cached)
	@tests/tools/helm/build.sh

control-plane: tools ## build the newest supported Kubernetes, and print its directory (cached; KUBEBUILDER_ASSETS first)
	@tests/tools/control-plane/build.sh

tools:
	@tests/tools/tools.sh
