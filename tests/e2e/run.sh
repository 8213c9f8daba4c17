#!/usr/bin/env bash
# Installs the operator on the cluster that KUBECONFIG names, and then upgrades, changes, disturbs and uninstalls it. Meanwhile,
# prober.py calls both webhooks many times a second. The suite fails if an answer is missing or wrong.
#
# `documented NAME` runs the commands of the code block that the pages mark with `e2e:NAME`, so that the pages are tested.
set -Eeuo pipefail
export LC_ALL=C
trap 'echo "line $LINENO: failed: $BASH_COMMAND" >&2' ERR
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$here/../..
cd "$root"

version=$(awk -F '"' '/^version = / { print $2; exit }' Cargo.toml)
image=${IMAGE:-sriov-operator:$version}
next_image=${NEXT_IMAGE:-$image}
node_image=${NODE_IMAGE:-sriov-operator-e2e-node:1}
namespace=sriov-network-operator
patience=300

if [[ -z ${KUBECONFIG:-} ]]; then
  cat >&2 <<TEXT
KUBECONFIG is not set. Set it to a cluster with two nodes or more and without an SR-IOV network operator. To create one with kind:

  export KUBECONFIG=\$PWD/target/e2e.kubeconfig
  kind create cluster --config tests/e2e/kind.yaml
  make image
  docker build --tag $node_image tests/e2e/node
  kind load docker-image $image $node_image
  make e2e

The suite also reads these variables:

  IMAGE           the image of the operator: $image
  NEXT_IMAGE      the image to which the suite upgrades: the same
  NODE_IMAGE      the image that replaces the config daemon: $node_image
  STOP_NODE       the command that stops the node \$NODE. For kind: docker pause \$NODE
  START_NODE      the command that starts it again. For kind: docker unpause \$NODE
  UPSTREAM_CHART  the chart of the upstream operator, to test the migration, and in UPSTREAM_VALUES a file with its values

If the cluster has cert-manager, the suite also tests its certificates.
TEXT
  exit 2
fi

work=$(mktemp -d)
table=() step='' prober=''
bold() { printf '\n\033[1m%s\033[0m\n' "$*"; }
row() { table+=("$(printf '%-44s %8s %9s %9s %5s %9s' "$@")"); }
row 'step' 'time' 'operator' 'injector' 'lost' 'longest'

end() {
  local code=$?
  trap - EXIT
  if [[ -n $step ]]; then
    bold "failed: $step"
    kubectl -n "$namespace" get pods -o wide || true
    sriov-operator status || true
    row "$step" 'FAILED' '' '' '' ''
  fi
  bold 'Calls of each webhook, lost calls, and the longest call:'
  printf '%s\n' "${table[@]}"
  # shellcheck disable=SC2046 # One word for each process.
  kill $(jobs -p) ${proxy_process:-} 2>/dev/null || true
  rm -rf "$work"
  exit "$code"
}

# begin STEP [ANSWER...]: starts a step, in which the webhooks give these answers (see prober.py).
begin() {
  step=$1 started=${EPOCHREALTIME/./}
  bold "$step"
  shift
  "$here/prober.py" "$proxy" "${@:-right}" >"$work/calls" &
  prober=$!
}

finish() {
  # The answers must also be right after the last command.
  sleep 1
  kill "$prober"
  wait "$prober"
  local took=$((${EPOCHREALTIME/./} - started)) operator injector lost longest
  read -r operator injector lost longest <"$work/calls"
  row "$step" "$((took / 1000000)) s" "$operator" "$injector" "$lost" "$longest ms"
  step=''
}

skip() { table+=("$(printf '%-44s %8s %s' "$1" skipped "because $2")"); }

# documented NAME [TEXT REPLACEMENT]...: runs a code block of the pages.
documented() {
  local commands
  commands=$(awk -v mark="e2e:$1" '
    !open && /^ *```/ && ($2 == mark || $3 == mark) { open = 1; indent = index($0, "`"); next }
    open && /^ *```/ { exit }
    open { print substr($0, indent) }' docs/*/*.md deploy/chart/README.md certs/*/README.md)
  [[ -n $commands ]] || { echo "no page has a block with the mark e2e:$1" >&2; return 1; }
  commands=${commands//registry.example.com\/sriov-operator:$version/$image}
  shift
  while (($#)); do
    commands=${commands//"$1"/"$2"}
    shift 2
  done
  printf '  $ %s\n' "${commands//$'\n'/$'\n  $ '}"
  cd "$work/checkout"
  eval "$commands"
  cd "$root"
}

# The components of the nodes need SR-IOV hardware, so each installation gets other images. Short time limits save minutes.
helm() {
  local values=()
  if [[ $1 == install ]]; then
    values=(--set "images.sriovConfigDaemon=$node_image,images.sriovDevicePlugin=$node_image,images.sriovCni=$node_image"
      --set "images.ibSriovCni=$node_image,images.ovsCni=,images.rdmaCni=" --set operator.extraEnv.ROTATION_SETTLE_TIME=10s
      --set operator.extraEnv.NODE_PROGRESS_TIMEOUT=20s)
  fi
  command helm "$@" "${values[@]}"
}

# eventually COMMAND...: repeats a command until it succeeds.
eventually() {
  local deadline=$((SECONDS + patience))
  until "$@" >"$work/output" 2>&1; do
    if ((SECONDS > deadline)); then
      echo "still failing after $patience s: $*" >&2
      cat "$work/output" >&2
      return 1
    fi
    sleep 0.5
  done
}

get() { kubectl -n "$namespace" get "$1" -o "jsonpath=$2"; }
equals() { [[ $(get "$1" "$2") == "$3" ]]; }
leader() { get lease/sriov-operator '{.spec.holderIdentity}'; }
is_ready() {
  kubectl -n "$namespace" rollout status deployment/sriov-network-operator --timeout "${patience}s"
  documented wait
}
# has_issuer CA: the operator webhook has a certificate of this CA.
has_issuer() {
  get secret/operator-webhook-cert '{.data.tls\.crt}' | base64 -d | openssl x509 -noout -issuer | grep -F "$1"
}
change_value() { documented change-value operator.hostNetwork=true "$1"; }

for program in kubectl helm python3; do
  type -P "$program" >/dev/null || { echo "$program is missing" >&2; exit 2; }
done
if kubectl get namespace "$namespace" >/dev/null 2>&1; then
  echo "the cluster has a namespace $namespace, which the suite would delete. Uninstall the operator in it first" >&2
  exit 2
fi
if ! type -P sriov-operator kubectl-sriov >/dev/null; then
  cargo build --bin sriov-operator --bin kubectl-sriov
  PATH=$PATH:$root/target/debug
fi
if [[ -z ${STOP_NODE:-} ]] && docker inspect "$(kubectl get nodes -o 'jsonpath={.items[0].metadata.name}')" >/dev/null 2>&1; then
  # shellcheck disable=SC2016 # The node is chosen later.
  STOP_NODE='docker pause "$NODE"' START_NODE='docker unpause "$NODE"'
fi
# The pages name files of the repository, and create files beside them.
mkdir "$work/checkout"
ln -s "$root"/{certs,deploy} "$work/checkout/"

exec 3< <(exec kubectl proxy --port=0)
proxy_process=$!
trap end EXIT
read -r _ _ _ _ proxy <&3

kubectl get crd network-attachment-definitions.k8s.cni.cncf.io >/dev/null 2>&1 || kubectl apply -f "$here/multus-crd.yaml"
kubectl wait --for=condition=Established crd/network-attachment-definitions.k8s.cni.cncf.io
kubectl apply -f "$here/namespace.yaml"
eventually kubectl -n sriov-e2e get serviceaccount default

begin 'install' absent right
documented create-namespace
documented install
documented wait
finish

# have_vfs NUMBER: every config daemon has configured so many VFs, and no node is being drained.
have_vfs() {
  local states
  states=$(kubectl -n "$namespace" get sriovnetworknodestates -o 'jsonpath={range .items[*]}{.status.syncStatus} {.status.interfaces[0].numVfs} {.metadata.annotations.sriovnetwork\.openshift\.io/current-state}{"\n"}{end}')
  [[ $(sort -u <<<"$states") == "Succeeded $1 Idle" ]]
}
# There is no real device plugin, which would report the VFs to the kubelet. The argument is their number.
advertise_vfs() {
  local node vfs="{\"openshift.io/example\": \"${1:-4}\"}"
  for node in $(kubectl get nodes -o name); do
    kubectl patch "$node" --subresource status --type merge --patch "{\"status\": {\"capacity\": $vfs, \"allocatable\": $vfs}}"
  done
}
begin 'create a policy and a network'
kubectl apply -f "$here/policy.yaml"
kubectl apply -f "$here/network.yaml"
advertise_vfs 8
kubectl -n "$namespace" wait sriovnetworknodepolicy example --for=condition=Ready --timeout=30m
eventually have_vfs 8
eventually kubectl get network-attachment-definitions.k8s.cni.cncf.io example
finish

begin 'start pods with VFs'
advertise_vfs
documented create-pod 'image: busybox' "image: $node_image" 'networks: fast' 'networks: example'
# Without Multus, the pod has no second interface.
documented wait-for-pod net1 eth0
documented show-limits | grep -Fx '{"openshift.io/example":"1"}'
documented delete-pod
sed "s|NODE_IMAGE|$node_image|" "$here/pods.yaml" | kubectl apply -f -
kubectl -n sriov-e2e rollout status deployment/app --timeout "${patience}s"
finish

begin 'run the other commands of the pages'
documented status-in-pod
documented argocd '-n argocd' '-n sriov-e2e'
documented grant-right team sriov-e2e
kubectl -n sriov-e2e auth can-i create network-attachment-definitions --as jane
kubectl delete clusterrole network-attachment-editor
# These commands would damage the installation.
documented apply-policies openshift-sriov sriov 'apply -f' 'apply --dry-run=server -f'
documented apply-template 'apply -f' 'apply --dry-run=server -f'
documented delete-own-objects delete 'delete --dry-run=server'
finish

begin 'upgrade to another image'
documented diff-chart
documented upgrade-crds
image=$next_image
documented upgrade
[[ -n ${NEXT_IMAGE:-} ]] || kubectl -n "$namespace" rollout restart deployment/sriov-network-operator
is_ready
finish

begin 'change the port of the webhooks'
change_value operator.admissionControllers.port=7443
is_ready
finish

begin 'change to the host network'
change_value operator.admissionControllers.port=null,operator.hostNetwork=true
is_ready
finish

begin 'change back to the pod network'
change_value operator.hostNetwork=false
is_ready
finish

begin 'turn the webhooks off and on' right absent right
documented turn-off-injector
documented turn-off-operator-webhook
kubectl wait --for=delete --timeout "${patience}s" mutatingwebhookconfiguration/network-resources-injector-config \
  {mutating,validating}webhookconfiguration/sriov-operator-webhook-config
sleep 1
documented turn-off-injector false true
documented turn-off-operator-webhook false true
is_ready
finish

begin 'remove a webhook that does not answer' any
documented remove-webhooks
is_ready
documented turn-off-injector false true
documented turn-off-operator-webhook false true
is_ready
finish

has_another_leader() { [[ $(leader) != "$1" && -n $(leader) ]]; }
begin 'delete the leader'
before=$(leader)
kubectl -n "$namespace" delete pod "${before%%_*}"
eventually has_another_leader "$before"
kubectl -n "$namespace" rollout status deployment/sriov-network-operator
finish

if [[ -n ${STOP_NODE:-} ]]; then
  NODE=$(kubectl get nodes -l '!node-role.kubernetes.io/control-plane' -o 'jsonpath={.items[0].metadata.name}')
  export NODE
  # The replicas run on different nodes, so the next leader is on another one.
  for _ in 1 2 3; do
    before=$(leader)
    equals "pod/${before%%_*}" '{.spec.nodeName}' "$NODE" && break
    kubectl -n "$namespace" delete pod "${before%%_*}"
    eventually has_another_leader "$before"
    kubectl -n "$namespace" rollout status deployment/sriov-network-operator
  done
  # Until the cluster notices it, the API server calls the webhooks on this node, too.
  begin 'kill the node of the leader' any
  bash -c "$STOP_NODE"
  kubectl wait --for=condition=Ready=Unknown "node/$NODE" --timeout "${patience}s"
  finish
  begin 'go on without the node, and with it again'
  eventually has_another_leader "$before"
  sleep 20
  bash -c "$START_NODE"
  kubectl wait --for=condition=Ready "node/$NODE" --timeout "${patience}s"
  is_ready
  finish
else
  skip 'kill the node of the leader' 'STOP_NODE is not set'
fi

begin 'serve the webhooks from DaemonSets'
change_value operator.admissionControllers.serving=dedicated
eventually equals service/operator-webhook-service '{.spec.selector.app}' operator-webhook
eventually equals service/network-resources-injector-service '{.spec.selector.app}' network-resources-injector
is_ready
finish

begin 'serve the webhooks from the operator again'
change_value operator.admissionControllers.serving=in-process
kubectl -n "$namespace" wait --for=delete --timeout "${patience}s" daemonset/operator-webhook daemonset/network-resources-injector
is_ready
finish

begin 'renew the certificates'
documented renew-certificates
eventually has_issuer sriov-operator-ca
is_ready
finish

begin 'replace the CA'
documented replace-ca
sleep 60
documented remove-old-ca
is_ready
finish

begin 'change to provided certificates'
documented create-certificates
documented provide-ca
documented provide-certificates
eventually has_issuer sriov-webhooks-ca
is_ready
finish

begin 'change back to self-signed certificates'
change_value operator.admissionControllers.certificates.custom.enabled=false
documented delete-provided
eventually has_issuer sriov-operator-ca
is_ready
finish

has_cert_manager() { kubectl get crd certificates.cert-manager.io >/dev/null 2>&1; }
if has_cert_manager; then
  begin 'change to cert-manager'
  documented use-cert-manager
  eventually has_issuer sriov-operator-cert-manager-ca
  is_ready
  finish

  begin 'renew the certificates of cert-manager'
  documented renew-certificates
  eventually has_issuer sriov-operator-cert-manager-ca
  is_ready
  documented replace-bundles
  finish

  begin 'change back from cert-manager'
  change_value operator.admissionControllers.certificates.certManager.generateSelfSigned=false,operator.admissionControllers.certificates.certManager.enabled=false
  documented renew-certificates
  eventually has_issuer sriov-operator-ca
  is_ready
  finish
else
  skip 'change to cert-manager' 'the cluster has no cert-manager'
fi

# Another program drains each node while a change is pending. No budget protects the pods.
begin 'upgrade the nodes during a change'
# The time for which a cordon counts must cover the work on one node.
change_value operator.extraEnv.NODE_PROGRESS_TIMEOUT=10m
is_ready
advertise_vfs 12 >/dev/null
mapfile -t nodes < <(kubectl get nodes -o name)
sed "s|NODE_IMAGE|$node_image|; s|NODE_COUNT|${#nodes[@]}|" "$here/spread.yaml" | kubectl apply -f -
spread() { kubectl -n sriov-e2e get deployment spread -o 'jsonpath={.status.availableReplicas}'; }
is_calm() {
  [[ -z $(kubectl get nodes -o 'jsonpath={.items[*].spec.unschedulable}') && $(spread) == "${#nodes[@]}" ]] &&
    kubectl -n "$namespace" rollout status deployment/sriov-network-operator --timeout 1s
}
eventually is_calm
kubectl -n sriov-e2e get deployment spread --watch -o 'jsonpath={.status.availableReplicas}{"\n"}' >"$work/available" &
watcher=$!
for node in "${nodes[@]}"; do
  eventually is_calm
  kubectl drain "$node" --ignore-daemonsets --delete-emptydir-data --timeout "${patience}s"
  kubectl -n "$namespace" patch sriovnetworknodepolicy example --type merge --patch '{"spec": {"numVfs": 12}}'
  sleep 15
  kubectl uncordon "$node"
done
eventually have_vfs 12
eventually is_calm
kill "$watcher"
while read -r available; do
  ((${available:-0} >= ${#nodes[@]} - 1)) || { echo "only ${available:-0} pods were available" >&2; exit 1; }
done <"$work/available"
kubectl -n sriov-e2e delete deployment spread
change_value operator.extraEnv.NODE_PROGRESS_TIMEOUT=20s
is_ready
finish

# The nodes drain one after the other, and one pod is always available.
begin 'drain the nodes'
advertise_vfs >/dev/null
pods() { kubectl -n sriov-e2e get pods -l app=app -o 'jsonpath={.items[*].metadata.uid}'; }
before=$(pods)
kubectl -n "$namespace" patch sriovnetworknodepolicy example --type merge --patch '{"spec": {"numVfs": 16}}'
deadline=$((SECONDS + patience))
until have_vfs 16; do
  ((SECONDS < deadline)) || { echo "the nodes are not drained after $patience s" >&2; exit 1; }
  available=$(kubectl -n sriov-e2e get deployment app -o 'jsonpath={.status.availableReplicas}')
  ((${available:-0} > 0)) || { echo 'no pod is available' >&2; exit 1; }
  cordoned=$(kubectl get nodes -o 'jsonpath={.items[*].spec.unschedulable}')
  [[ $cordoned != *true*true* ]] || { echo 'two nodes drain at the same time' >&2; exit 1; }
done
for pod in $before; do
  [[ $(pods) != *$pod* ]] || { echo "the pod $pod was not evicted" >&2; exit 1; }
done
finish

# daemon.py lists the numbers of VFs with which a config daemon hangs, fails or restarts.
set_vfs() { kubectl -n "$namespace" patch sriovnetworknodepolicy example --type merge --patch "{\"spec\": {\"numVfs\": $1}}"; }
is_held() { get sriovnetworknodepolicy/example '{.status.conditions[?(@.type=="Progressing")].message}' | grep -F "$1"; }
one_spec_has() { [[ $(get sriovnetworknodestates '{.items[*].spec.interfaces[0].numVfs}' | grep -ow "$1") == "$1" ]]; }
begin 'pause a rollout, and wait for a window'
kubectl -n "$namespace" apply -f "$here/pool.yaml"
documented pause
set_vfs 60
eventually is_held 'pauses the rollout'
documented window Sat,Sun "$(python3 -c 'import time; print(time.strftime("%a", time.gmtime(time.time() + 3 * 86400)))')"
documented continue
eventually is_held 'maintenance window'
sriov-operator plan
have_vfs 16
finish

begin 'stop at a canary that hangs or fails'
documented canary nodes=2 nodes=1 10m 5s
kubectl -n "$namespace" annotate sriovnetworkpoolconfig workers sriovnetwork.openshift.io/rollout-window-
eventually is_held 'has made no progress'
one_spec_has 60
[[ $(sriov-operator status) == *'cannot allocate memory'* ]]
before=$(leader)
kubectl -n "$namespace" delete pod "${before%%_*}"
set_vfs 61
eventually is_held 'keeps failing'
one_spec_has 61
finish

begin 'correct the policy, and restart the nodes'
kubectl -n "$namespace" get sriovnetworknodepolicy example -o yaml | sed '/resourceVersion:/d; s/numVfs: 61/numVfs: 32/' >"$work/checkout/policy.yaml"
advertise_vfs 32 >/dev/null
documented apply-and-wait fast example 1h "${patience}s"
have_vfs 32
kubectl -n "$namespace" delete -f "$here/pool.yaml"
is_ready
finish

# The new node needs a reboot for its first VFs, and the budget keeps the last pod on the old node until they exist.
begin 'replace a node by a new one'
change_value operator.extraEnv.NODE_PROGRESS_TIMEOUT=30m
is_ready
new=$(kubectl get nodes -l '!node-role.kubernetes.io/control-plane' -o 'jsonpath={.items[0].metadata.name}')
old=$(kubectl get nodes --field-selector "metadata.name!=$new" -o 'jsonpath={.items[0].metadata.name}')
mapfile -t others < <(kubectl get nodes --field-selector "metadata.name!=$new,metadata.name!=$old" -o name)
kubectl taint node "${others[@]#node/}" "$new" sriov-e2e=full:NoSchedule
kubectl -n sriov-e2e rollout restart deployment/app
kubectl -n sriov-e2e rollout status deployment/app --timeout "${patience}s"
kubectl drain "$old" --pod-selector app=app --timeout "${patience}s" &
drain=$!
kubectl wait "node/$old" --for 'jsonpath={.spec.unschedulable}=true'
# The kubelet keeps running, and serves the new Node.
kubectl get node "$new" -o json | python3 -c '
import json, sys
node = json.load(sys.stdin)
labels = {key: value for key, value in node["metadata"]["labels"].items() if not key.startswith("sriovnetwork.")}
spec = {key: value for key, value in node["spec"].items() if key != "taints"}
json.dump({**node, "metadata": {"name": node["metadata"]["name"], "labels": labels}, "spec": spec, "status": {}}, sys.stdout)' >"$work/node.json"
kubectl delete node "$new"
kubectl -n "$namespace" delete sriovnetworknodestate "$new"
kubectl create -f "$work/node.json"
eventually equals "sriovnetworknodestate/$new" '{.status.interfaces[0].numVfs}' 32
eventually have_vfs 32
kill -0 "$drain" || { echo 'the budget has not waited for the new VFs' >&2; exit 1; }
advertise_vfs 32 >/dev/null
wait "$drain"
kubectl uncordon "$old"
for node in "${others[@]}"; do kubectl taint node "${node#node/}" sriov-e2e-; done
change_value operator.extraEnv.NODE_PROGRESS_TIMEOUT=20s
is_ready
finish

begin 'uninstall' right absent
documented uninstall
finish

begin 'install again' absent right
documented install
documented wait
eventually have_vfs 32
finish

begin 'uninstall without the Job' right absent
documented delete-resources
# The pods and their own network still use the resource, so their nodes keep the VFs.
keeps_vfs() { get sriovnetworknodestates '{.items[*].status.conditions[*].reason}' | grep -w ResourceInUse; }
eventually keeps_vfs
kubectl -n sriov-e2e scale deployment/app --replicas 0
eventually have_vfs 0
documented cleanup
documented uninstall-without-job
finish
documented delete-everything

if [[ -n ${UPSTREAM_CHART:-} ]]; then
  documented create-namespace
  # The upstream chart reads the CA from these Secrets, and needs a second base64 encoding.
  for name in operator-webhook network-resources-injector; do
    kubectl -n "$namespace" create secret generic "$name-cert" --from-file=tls.crt="$work/checkout/$name.crt" \
      --from-file=tls.key="$work/checkout/$name.key" --from-literal=ca.crt="$(base64 "$work/checkout/ca.crt" | tr -d '\n')"
  done
  # The chart contains the CRD of Multus, which exists.
  kubectl apply --server-side --force-conflicts -f "$UPSTREAM_CHART/crds"
  helm install sriov-network-operator "$UPSTREAM_CHART" --skip-crds --namespace "$namespace" ${UPSTREAM_VALUES:+--values "$UPSTREAM_VALUES"} \
    --set sriovOperatorConfig.deploy=true --set operator.admissionControllers.enabled=true \
    --set 'sriovOperatorConfig.configDaemonNodeSelector.kubernetes\.io/os=linux'
  for name in operator-webhook network-resources-injector; do
    eventually get "daemonset/$name" '{.metadata.name}'
    kubectl -n "$namespace" rollout status "daemonset/$name" --timeout "${patience}s"
  done
  eventually have_vfs 0
  kubectl apply -f "$here/policy.yaml"
  eventually have_vfs 8
  daemons() { get pods '{range .items[?(@.metadata.labels.app=="sriov-network-config-daemon")]}{.metadata.uid}{"\n"}{end}' | sort; }
  before=$(daemons)
  begin 'move from the upstream operator'
  documented check-migration
  documented upgrade-crds
  documented upgrade
  kubectl -n "$namespace" rollout status deployment/sriov-network-operator --timeout "${patience}s"
  documented renew-certificates
  kubectl -n "$namespace" wait --for=delete --timeout "${patience}s" daemonset/operator-webhook daemonset/network-resources-injector
  is_ready
  have_vfs 8
  [[ $(daemons) == "$before" ]] || { echo 'the config daemons were restarted' >&2; exit 1; }
  finish
  begin 'uninstall after the move' right absent
  documented uninstall
  finish
  documented delete-everything
else
  skip 'move from the upstream operator' 'UPSTREAM_CHART is not set'
fi

begin 'install without Helm' absent right
documented apply-manifests
kubectl -n "$namespace" set env deployment/sriov-network-operator OVS_CNI_IMAGE- RDMA_CNI_IMAGE- \
  {SRIOV_CNI,SRIOV_INFINIBAND_CNI,SRIOV_DEVICE_PLUGIN,SRIOV_NETWORK_CONFIG_DAEMON}_IMAGE="$node_image"
documented create-config
documented wait
finish

if has_cert_manager; then
  begin 'change to cert-manager without Helm'
  kubectl -n "$namespace" set env deployment/sriov-network-operator ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED=true ROTATION_SETTLE_TIME=10s
  kubectl -n "$namespace" rollout status deployment/sriov-network-operator --timeout "${patience}s"
  documented apply-certificates
  eventually has_issuer sriov-operator-cert-manager-ca
  is_ready
  finish
fi

begin 'uninstall without Helm' right absent
documented cleanup
if has_cert_manager; then
  documented delete-certificates
fi
documented delete-manifests
finish
documented delete-everything
kubectl delete namespace sriov-e2e
kubectl delete --ignore-not-found network-attachment-definitions.k8s.cni.cncf.io example
