# shellcheck shell=bash
# Functions that download a release of envtest, which has etcd, kube-apiserver and kubectl.

# shellcheck source=tests/tools/releases.sh
source "$(dirname "${BASH_SOURCE[0]}")/../releases.sh"

# download_envtest ADDRESS CHECKSUM: downloads an archive, and keeps its programs.
download_envtest() {
  local name file
  unpack "$1" "$2" || return
  # An archive of ENVTEST_INDEX can have the programs in any directory.
  for name in etcd kube-apiserver kubectl; do
    file=$(find "$staging/files" -type f -name "$name")
    [[ -z $file ]] || keep "$file" "$name" || return
  done
  [[ ! -x $result/etcd || ! -x $result/kube-apiserver ]] || return 0
  echo "failed to find etcd and kube-apiserver in $1" >&2
  return 1
}

# Reads an index in YAML or JSON. Prints the name, the address and the checksum of each archive for
# this machine, with the newest release last. Prereleases are left out.
list_archives() {
  sed 's/^#.*//; s/ #.*//' | tr "{},\"'\r\t" ' ' | awk -v machine="linux-$architecture" '
    {
      for (i = 1; i <= NF; i++) {
        word = $i
        sub(/:$/, "", word)
        if (word == "") continue
        if (previous == "hash") checksum[name] = word
        else if (previous == "selfLink") address[name] = word
        else if (word ~ /\.tar\.gz$/) name = word
        previous = word
      }
    }
    END {
      for (name in address) {
        if (name ~ "^envtest-v[0-9.]+-" machine) print name, address[name], checksum[name]
      }
    }' | sort -t. -k2,2n -k3,3n
}

# download_from_index ADDRESS PINNED_FILE: downloads the pinned release if the index lists it, and
# otherwise the newest release of the index.
download_from_index() {
  local archives chosen address checksum
  fetch "$1" "$staging/index" 10 || return
  archives=$(list_archives <"$staging/index")
  chosen=$(grep "^$2 " <<<"$archives" || tail -n 1 <<<"$archives")
  read -r _ address checksum <<<"$chosen"
  if [[ -z $checksum ]]; then
    echo "ENVTEST_INDEX=$1 lists no release with a hash for linux-$architecture" >&2
    return 1
  fi
  download_envtest "$address" "$checksum"
}

look_in_envtest() {
  local address
  is_missing etcd || is_missing kube-apiserver || is_missing kubectl || return 0
  if [[ -n ${ENVTEST_INDEX:-} ]]; then
    read -r address _ <<<"$(pinned envtest)"
    look_in_download envtest download_from_index "$ENVTEST_INDEX" "${address##*/}"
  else
    look_in_release envtest download_envtest
  fi
}
