#!/usr/bin/env bash
# Creates the bundle for the Operator Lifecycle Manager (OLM) from the chart, and validates it with the tool of the Operator Framework.
#
# Usage: bundle.sh DIRECTORY. Build its image with: docker build -f DIRECTORY/bundle.Dockerfile DIRECTORY
set -euo pipefail
export LC_ALL=C

verify_version=v0.47.1
directory=${1:?the directory is missing}
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
helm=$("$here/../../tests/tools/helm/build.sh" --download)/helm4
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# The chart as OLM installs it, as a list below "objects".
{
  echo "objects:"
  "$helm" template sriov-network-operator "$here/../chart" --namespace openshift-sriov-network-operator \
    --include-crds --no-hooks --values "$here/chart-values.yaml" |
    awk '/^---/ { print "  -"; next } { print "    " $0 }'
} >"$scratch/objects.yaml"

rm -rf "$directory"
mkdir -p "$directory/manifests" "$directory/metadata"
"$helm" template bundle "$here" --values "$scratch/objects.yaml" |
  awk -v directory="$directory/manifests" '
    function finish() { if (kind != "") { file = directory "/" tolower(kind) "-" name ".yaml"; printf "%s", text >file; close(file) } text = kind = name = "" }
    /^---/ { finish(); next }
    /^# Source: / { next }
    # OLM creates the objects in the order of their files, and Kubernetes deletes the Secret of a
    # token whose account does not exist yet.
    /^kind: / { kind = ($2 == "ServiceAccount" ? "account" : $2) }
    /^  name: / && name == "" { name = $2; gsub(/[":]/, "", name) }
    { text = text $0 "\n" }
    END { finish() }'

cat >"$directory/metadata/annotations.yaml" <<'END'
annotations:
  operators.operatorframework.io.bundle.mediatype.v1: registry+v1
  operators.operatorframework.io.bundle.manifests.v1: manifests/
  operators.operatorframework.io.bundle.metadata.v1: metadata/
  operators.operatorframework.io.bundle.package.v1: sriov-operator
  operators.operatorframework.io.bundle.channels.v1: alpha
  operators.operatorframework.io.bundle.channel.default.v1: alpha
  com.redhat.openshift.versions: v4.17
END
{
  echo "FROM scratch"
  sed -n 's/^  \(operators[^:]*\): \(.*\)/LABEL \1=\2/p' "$directory/metadata/annotations.yaml"
  echo "COPY manifests /manifests/"
  echo "COPY metadata /metadata/"
} >"$directory/bundle.Dockerfile"

# The exit code of the tool is 0 even if it finds errors.
found=$(go run "github.com/operator-framework/api/cmd/operator-verify@$verify_version" manifests "$directory" 2>&1) || {
  echo "$found" >&2
  exit 1
}
if [[ -n $found ]]; then
  echo "$found" >&2
  [[ $found != *level=error* && $found != *level=fatal* ]] || exit 1
fi

# A catalog needs this file, and the output of `opm render` for the image of the bundle.
version_file=("$directory"/manifests/clusterserviceversion-*.yaml)
mkdir "$directory/catalog"
cat >"$directory/catalog/package.yaml" <<END
schema: olm.package
name: sriov-operator
defaultChannel: alpha
---
schema: olm.channel
package: sriov-operator
name: alpha
entries:
  - name: $(sed -n 's/^  name: //p' "${version_file[0]}")
    skipRange: $(sed -n 's/^    olm.skipRange: //p' "${version_file[0]}")
END
echo "the bundle in $directory is valid"
