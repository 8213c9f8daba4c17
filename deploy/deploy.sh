#!/usr/bin/env bash
# Runs the commands of docs/install on the cluster of the current context of kubectl.
#
#   deploy.sh install     `make deploy`: installs or upgrades the operator. If IMAGE has no tag, builds and pushes the image first,
#                         for the architecture of the nodes or for IMAGE_PLATFORM.
#   deploy.sh uninstall   `make undeploy`: uninstalls the operator. The CRDs, your resources and the namespace stay.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/.."

release=sriov-network-operator
namespace=sriov-network-operator
recommended=deploy/chart/values-recommended.yaml

say() { echo "deploy: $*"; }
fail() {
  say "$1" >&2
  exit "${2:-1}"
}

# The build takes minutes. If you switch the context meanwhile, the commands must not follow.
kubectl() { command kubectl --context "$context" "$@"; }
helm() { command helm --kube-context "$context" --namespace "$namespace" "$@"; }
rollout_status() { kubectl-sriov rollout status --context "$context" --namespace "$namespace" "$@"; }

choose_context() {
  type -P kubectl >/dev/null || fail "failed to find kubectl: https://kubernetes.io/docs/tasks/tools/" 2
  type -P helm >/dev/null || fail "failed to find helm: https://helm.sh/docs/intro/install/" 2
  context=$(command kubectl config current-context) || fail "failed to find a cluster: set KUBECONFIG, or run kubectl config use-context" 2
  say "the context is $context, and the namespace is $namespace"
}

# Sets `chart`, `state` and `revision` to those of the release, or to nothing. Fails if the cluster
# has an installation that is not this release.
find_release() {
  local operators place name listed
  # `kubectl sriov preflight` finds operators by the same variable and label.
  local variable='{.spec.template.spec.containers[*].env[?(@.name=="SRIOV_NETWORK_CONFIG_DAEMON_IMAGE")].name}'
  local fields='{.metadata.namespace}/{.metadata.name} {.spec.template.metadata.labels.app\.kubernetes\.io/name}'
  operators=$(kubectl get deployments --all-namespaces --output "jsonpath={range .items[*]}$variable=$fields{\"\\n\"}{end}" |
    sed -n 's/^SRIOV[^=]*=//p')
  listed=$(helm list --deployed --failed --pending --uninstalling --filter "^$release\$" --output yaml)
  chart=$(sed -n 's/^[ -] chart: //p' <<<"$listed")
  state=$(sed -n 's/^[ -] status: //p' <<<"$listed")
  revision=$(sed -n 's/^[ -] revision: "\{0,1\}\([0-9]*\).*/\1/p' <<<"$listed")
  while read -r place name; do
    [[ -n $place ]] || continue
    [[ $name == sriov-operator ]] || fail "the Deployment $place runs the upstream operator. To replace it, follow docs/install/migrate.md"
    [[ -n $chart && $place == "$namespace"/* ]] ||
      fail "the Deployment $place runs the operator without the Helm release $namespace/$release. Follow $1"
  done <<<"$operators"
  [[ $chart != sriov-network-operator-* ]] || fail "the release has the upstream chart. To replace it, follow docs/install/migrate.md"
  [[ -z $chart || $chart == sriov-operator-[0-9]* ]] || fail "the release $release has another chart, $chart. Follow $1"
}

# Prints how to keep the operator after an uninstallation that has not finished. A rollback to an
# older chart does not stop the Job. Without the revision, Helm would return to the one before.
way_back() {
  local delete="kubectl -n $namespace delete jobs --selector app.kubernetes.io/name=sriov-operator"
  echo "To keep the operator, run $delete, then helm -n $namespace rollback $release $revision, and then make deploy"
}

# Fails with the way out if Helm refuses to upgrade a release in this state.
check_state() {
  local running="If no Helm command is running"
  case $state in
    uninstalling)
      fail "an uninstallation of the release has not finished. $(way_back). To finish the uninstallation, run make undeploy"
      ;;
    pending-install)
      fail "the installation of the release has not finished. $running, run helm -n $namespace rollback $release $revision, and then make deploy"
      ;;
    pending-*)
      fail "a change of the release has not finished. $running, find the last deployed revision with helm -n $namespace history $release. Run helm -n $namespace rollback $release with that revision, and then make deploy"
      ;;
  esac
}

has_tag() { [[ ${1##*/} == *:* ]]; }

check_image() {
  local word='[a-z0-9]+([._-]+[a-z0-9]+)*' example="such as IMAGE=registry.example.com/sriov-operator"
  local pattern="^([A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]+)?/)?$word(/$word)*(:[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?(@sha256:[0-9a-f]{64})?\$"
  [[ -n $1 ]] || fail "IMAGE is missing. Name an image in a registry from which your nodes can pull, $example" 2
  [[ $1 =~ $pattern ]] || fail "IMAGE is \"$1\", but must be the name of an image, $example" 2
  has_tag "$1" || [[ $1 == */* ]] || fail "IMAGE is \"$1\", but must have a registry or a tag, $example" 2
}

# Sets `platform` to IMAGE_PLATFORM, or to the platform of the Linux nodes.
choose_platform() {
  local found advice="Set IMAGE_PLATFORM to linux/amd64 or linux/arm64"
  platform=${IMAGE_PLATFORM:-}
  if [[ -z $platform ]]; then
    found=$(kubectl get nodes --selector 'kubernetes.io/os!=windows' \
      --output 'jsonpath={range .items[*]}{.status.nodeInfo.architecture}{"\n"}{end}' | sed '/^$/d' | sort -u) ||
      fail "failed to list the nodes. $advice"
    [[ -n $found ]] || fail "no node reports its architecture. $advice"
    [[ $found != *$'\n'* ]] ||
      fail "the nodes have several architectures: ${found//$'\n'/, }. Follow docs/install/helm.md#nodes-with-several-architectures"
    platform=linux/$found
  fi
  [[ $platform == linux/amd64 || $platform == linux/arm64 ]] ||
    fail "failed to build for $platform: the platform of the nodes, or IMAGE_PLATFORM, must be linux/amd64 or linux/arm64" 2
}

# Fails if the engine is Docker without buildx, whose legacy builder cannot read the Dockerfile.
check_buildx() {
  # Docker before version 23 has its own BuildKit, which this variable turns on.
  [[ ${DOCKER_BUILDKIT:-} != 1 ]] || return 0
  # A podman that is installed as docker prints "podman version" or "docker version".
  [[ $("$@" --version 2>/dev/null) == "Docker version "* ]] || return 0
  "$@" buildx version >/dev/null 2>&1 ||
    fail "failed to find docker buildx: install the package docker-buildx or docker-buildx-plugin, or set CONTAINER_ENGINE to podman or buildah" 2
}

# Pushes the image with a new tag, and adds the tag to `image`. With a tag that it has already, the Deployment would replace no pod.
build_and_push() {
  local version engine platform
  version=$(awk -F '"' '/^version = / { print $2; exit }' Cargo.toml)
  read -ra engine <<<"${CONTAINER_ENGINE:-docker}"
  type -P "${engine[0]}" >/dev/null ||
    fail "failed to find ${engine[0]}: install docker, podman or buildah, set CONTAINER_ENGINE, or add the tag of a pushed image to IMAGE" 2
  choose_platform
  check_buildx "${engine[@]}"
  image=$image:$version-$(date -u +%Y%m%d-%H%M%S)
  say "building and pushing $image for $platform"
  make --no-print-directory image IMAGE_PLATFORM="$platform" image_profile=release
  "${engine[@]}" tag "sriov-operator:$version" "$image"
  "${engine[@]}" push "$image" || fail "failed to push $image. Log in to the registry, and run make deploy again"
}

install() {
  local image=${IMAGE:-} values=(--reset-then-reuse-values) groups existing
  check_image "$image"
  choose_context
  [[ $(rollout_status --help 2>&1) == *config/default* ]] || fail "failed to find kubectl sriov of this version: run make install" 2
  find_release docs/install/upgrade.md
  check_state
  if [[ -z $chart ]]; then
    values=(--values "$recommended")
    groups=$(kubectl api-versions)
    [[ $groups != *config.openshift.io/* ]] || fail "the cluster is OpenShift, which needs other values. Follow docs/install/openshift.md"
  fi
  has_tag "$image" || build_and_push

  existing=$(kubectl get namespace "$namespace" --ignore-not-found --output name)
  [[ -n $existing ]] || kubectl create namespace "$namespace"
  kubectl label namespace "$namespace" --overwrite pod-security.kubernetes.io/enforce=privileged
  kubectl apply --server-side --force-conflicts -f deploy/chart/crds
  kubectl wait --for=condition=Established --timeout=1m -f deploy/chart/crds >/dev/null
  helm upgrade --install "$release" deploy/chart "${values[@]}" --set-string "images.operator=$image"
  say "waiting for the replicas, the config daemon and the device plugin"
  rollout_status config/default --timeout 20m || fail "the operator is not ready. For details, run kubectl -n $namespace describe pods"
  say "the operator is ready, with the image $image. To follow the nodes, run kubectl sriov rollout status"
}

uninstall() {
  choose_context
  find_release docs/install/uninstall.md
  if [[ -z $chart ]]; then
    say "the operator is not installed"
    return
  fi
  local driver
  driver=$(kubectl -n "$namespace" get daemonset sriov-dra-driver --ignore-not-found --output name)
  [[ -z $driver ]] || fail "the DRA driver still runs. Move the pools back first: docs/networks/dra.md"
  local without_job="To uninstall without the cleanup Job, run kubectl sriov cleanup, and then helm -n $namespace uninstall $release --no-hooks"
  [[ $state != uninstalling ]] || say "repeating an uninstallation that has not finished. $without_job"
  helm uninstall "$release" || fail "failed to uninstall the release. $without_job. $(way_back)"
  say "the operator is uninstalled. docs/install/uninstall.md lists the objects that stay"
}

case ${1:-} in
  install) install ;;
  uninstall) uninstall ;;
  *) fail "usage: ${0##*/} install|uninstall" 2 ;;
esac
