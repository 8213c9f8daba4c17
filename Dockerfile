# The image of sriov-operator: one binary on glibc, without shell or package manager, as user 65532.
#
#   make image                                                          for this machine
#   docker buildx build --platform linux/amd64,linux/arm64 .            for both, compiled on this machine's own processor
#   make image FIPS=1                                                   with the FIPS module of AWS-LC, for this machine

# Set these arguments to build from other images, such as those of a mirror. `make images` updates
# the defaults. Each default names its registry, because podman and buildah assume none.
ARG RUST_IMAGE=docker.io/library/rust:1.100-trixie@sha256:223cc32ddca8f3ee90c436dbc94b6b5f052ea7f9653c5201e9612f08ad7d21b8
# The image is cc and not base, because Rust programs need libgcc_s.
ARG BASE_IMAGE=gcr.io/distroless/cc-debian13:nonroot@sha256:08476c244888bfb425bae1ae4dd7c17f093e972aab8426883d97f3c6f280f7c1

# This stage must be first. Before buildah 1.40 and podman 5.5, the --platform of a stage also
# applies to later stages, so the base would have the architecture of the build machine.
FROM ${BASE_IMAGE} AS base

FROM --platform=$BUILDPLATFORM ${RUST_IMAGE} AS build
ARG BUILDARCH
ARG TARGETARCH
# Writes the list of dependencies into the binary, where scanners read it.
ARG CARGO_AUDITABLE_VERSION=0.7.7
# A release names the compiler of its tests here. The default is the compiler of the image.
ARG RUST_TOOLCHAIN=
WORKDIR /src

# Installs a compiler and a linker if the image is for another processor.
RUN set -eu; \
    case "$TARGETARCH" in \
      amd64) echo x86_64 ;; \
      arm64) echo aarch64 ;; \
      *) echo "TARGETARCH is $TARGETARCH: it must be amd64 or arm64" >&2; exit 1 ;; \
    esac > /machine; \
    machine=$(cat /machine); \
    if [ -n "$RUST_TOOLCHAIN" ]; then \
      rustup toolchain install "$RUST_TOOLCHAIN" --profile minimal --no-self-update; \
      rustup default "$RUST_TOOLCHAIN"; \
    fi; \
    rustup target add "$machine-unknown-linux-gnu"; \
    if [ "$BUILDARCH" != "$TARGETARCH" ]; then \
      apt-get update; \
      apt-get install -y --no-install-recommends "gcc-$(echo "$machine" | tr _ -)-linux-gnu" "libc6-dev-$TARGETARCH-cross"; \
      rm -rf /var/lib/apt/lists/*; \
    fi; \
    cargo install --locked --version "$CARGO_AUDITABLE_VERSION" cargo-auditable

# With 1, the program gets the FIPS module of AWS-LC, whose build needs more tools.
ARG FIPS=0
RUN set -eu; \
    case "$FIPS" in \
      0) ;; \
      1) apt-get update; apt-get install -y --no-install-recommends cmake golang-go perl; rm -rf /var/lib/apt/lists/* ;; \
      *) echo "FIPS is $FIPS: it must be 0 or 1" >&2; exit 1 ;; \
    esac

COPY Cargo.toml Cargo.lock build.rs ./
COPY src src
COPY templates templates
# The program prints the images that the chart deploys.
COPY deploy/chart/values.yaml deploy/chart/values.yaml
COPY deploy/licenses.sh deploy/licenses.sh

# `sriov-operator version` prints this commit.
ARG SRIOV_OPERATOR_COMMIT=
# The profile of Cargo. `make deploy` takes release, because the last step of dist uses one core.
ARG PROFILE=dist

# Builds the same bytes from the same sources: without paths and times, and with the locked dependencies.
# The next build reuses the compiled dependencies. Cargo compares only the times of our own files, so without `touch`, it could take
# the program of another checkout for current.
# Each platform has its own caches, because both build at once, and Cargo's lock is outside of them.
RUN --mount=type=cache,target=/usr/local/cargo/registry,id=sriov-operator-registry-${TARGETARCH},sharing=locked \
    --mount=type=cache,target=/src/target,id=sriov-operator-target-${TARGETARCH},sharing=locked \
    set -eu; \
    find build.rs src templates deploy -exec touch {} +; \
    machine=$(cat /machine); \
    target=$machine-unknown-linux-gnu; \
    variable=$(echo "$target" | tr 'a-z-' 'A-Z_'); \
    export "CARGO_TARGET_${variable}_LINKER=$machine-linux-gnu-gcc" "CC_$(echo "$target" | tr - _)=$machine-linux-gnu-gcc"; \
    export SOURCE_DATE_EPOCH=0 CARGO_INCREMENTAL=0; \
    export CFLAGS="-ffile-prefix-map=/usr/local/cargo=/cargo -ffile-prefix-map=/src=."; \
    export RUSTFLAGS="--remap-path-prefix=/usr/local/cargo=/cargo --remap-path-prefix=/src=. -C link-arg=-Wl,--build-id=none"; \
    features=; [ "$FIPS" = 0 ] || features=fips; \
    cargo auditable build --profile "$PROFILE" --locked --bin sriov-operator --target "$target" --features "$features"; \
    install -D -m 0755 "target/$target/$PROFILE/sriov-operator" /out/sriov-operator; \
    deploy/licenses.sh "$target" "$features" > /out/THIRD-PARTY-LICENSES

FROM base
LABEL org.opencontainers.image.title="sriov-operator" \
      org.opencontainers.image.description="SR-IOV network operator for Kubernetes and OpenShift" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /out/sriov-operator /usr/bin/sriov-operator
COPY LICENSE /usr/share/doc/sriov-operator/LICENSE
COPY NOTICE /usr/share/doc/sriov-operator/NOTICE
COPY --from=build /out/THIRD-PARTY-LICENSES /usr/share/doc/sriov-operator/THIRD-PARTY-LICENSES
# Without these settings, glibc keeps freed memory for each CPU. They cost no time.
# Set them too if you run the binary without the image.
ENV MALLOC_ARENA_MAX=2 MALLOC_MMAP_THRESHOLD_=131072 MALLOC_TRIM_THRESHOLD_=131072
USER 65532:65532
ENTRYPOINT ["/usr/bin/sriov-operator"]
