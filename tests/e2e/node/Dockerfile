# The image that replaces the config daemon, the device plugin and the CNI plugins in `make e2e`.
ARG BASE_IMAGE=default-base
# The default is a stage, because Dependabot updates only the images that a FROM line names.
FROM docker.io/library/python:3.15-alpine AS default-base
FROM ${BASE_IMAGE}
COPY --chmod=755 daemon.py /usr/bin/sriov-network-config-daemon
COPY --chmod=755 daemon.py /bindata/scripts/clean-k8s-services.sh
ENTRYPOINT ["/usr/bin/sriov-network-config-daemon"]
