# shellcheck shell=bash
# The part of deploy.sh that waits until an installation runs. It also works with the bash of macOS.
#
# A check prints a line for each finding, which begins with its kind:
#
#   wait    something has not happened yet
#   fault   Kubernetes reports an error, which fails the wait if it lasts
#   note    something is missing, but the installation is not the cause

# shellcheck disable=SC2154 # deploy.sh sets namespace, recommended and image.

period=3
# The kubelet repeats a failed pull after 10 seconds, and again after 20.
fault_limit=45

get() { kubectl -n "$namespace" get "$@"; }

# rows KIND FIELDS: prints the kind and the fields of each object, separated by |.
rows() { get "$1" --output "jsonpath={range .items[*]}$1|$2{\"\\n\"}{end}"; }

# poll SECONDS CHECK: repeats a check until it has only notes. Otherwise, sets `obstacle` and fails.
poll() {
  local waited faulty=0 findings
  for ((waited = 0; waited < $1 && faulty < fault_limit; waited += period)); do
    findings=$("$2" | tr -d '\000-\011\013-\037') || findings="wait failed to read the cluster"
    obstacle=$(sed -n '/^fault /{s///p;q;}' <<<"$findings")
    if [[ -n $obstacle ]]; then
      faulty=$((faulty + period))
    else
      faulty=0
      obstacle=$(sed -n '/^wait /{s///p;q;}' <<<"$findings")
    fi
    if [[ -z $obstacle ]]; then
      sed -n 's/^note /deploy: note: /p' <<<"$findings"
      return
    fi
    sleep "$period"
  done
  return 1
}

# check_pods KIND: checks the pods whose owner has this kind. pods.awk names the fields.
check_pods() {
  local ready='{.status.conditions[?(@.type=="Ready")].status}'
  local own='.metadata.annotations.sriovnetwork\.openshift\.io'
  local unscheduled='.status.conditions[?(@.reason=="Unschedulable")]'
  local init='.status.initContainerStatuses[*].state.waiting'
  local main='.status.containerStatuses[*].state.waiting'
  local sets='{.metadata.name}|{.metadata.labels.app\.kubernetes\.io/managed-by}'
  sets+='|{.metadata.generation}|{.status.observedGeneration}|{.status.desiredNumberScheduled}'
  sets+='|{.metadata.annotations.deprecated\.daemonset\.template\.generation}'
  sets+='|{.spec.updateStrategy.rollingUpdate.maxUnavailable}'
  local pods='{.metadata.name}|{.metadata.ownerReferences[0].name}|{.spec.nodeName}'
  pods+='|{.metadata.labels.app\.kubernetes\.io/name}|{.spec.containers[0].image}'
  pods+="|{.metadata.labels.pod-template-generation}|{.metadata.deletionTimestamp}|$ready"
  pods+="|{$own/device-plugin-wait-config}|{$init.reason} {$main.reason}"
  pods+="|{$unscheduled.message}{$init.message}{$main.message}"
  { rows nodes "{.metadata.name}|$ready|{$own/state}" && rows daemonsets "$sets" && rows pods "$pods"; } |
    awk -v kind="$1" -v new_image="$image" -f deploy/pods.awk
}

check_replicas() {
  local refusal progress
  refusal=$(get "$deployment" --output 'jsonpath={.status.conditions[?(@.type=="ReplicaFailure")].message}') || return
  [[ -z $refusal ]] || echo "fault $refusal"
  check_pods Deployment || return
  if ! progress=$(kubectl -n "$namespace" rollout status "$deployment" --watch=false 2>&1); then
    echo "wait the rollout has failed: $progress"
  elif [[ $progress == *Waiting* ]]; then
    echo "wait ${progress##*$'\n'}"
  fi
}

# The condition Ready can still be that of the previous leader, so only the images show that the new
# one has written the DaemonSets.
check_templates() {
  local pod=.spec.template.spec name variables='' wanted deployed
  for name in SRIOV_NETWORK_CONFIG_DAEMON SRIOV_DEVICE_PLUGIN {SRIOV,SRIOV_INFINIBAND,OVS,RDMA}_CNI; do
    variables+="{$pod.containers[0].env[?(@.name==\"${name}_IMAGE\")].value} "
  done
  wanted=$(get "$deployment" --output "jsonpath=$variables") || return
  deployed=$(get daemonsets --output "jsonpath={.items[*]$pod..image}") || return
  for name in $wanted; do
    [[ " $deployed " == *" $name "* ]] || echo "wait no DaemonSet has the image $name"
  done
}

check_node_programs() {
  local reason
  check_pods DaemonSet || return
  kubectl -n "$namespace" wait sriovoperatorconfig default --for=condition=Ready --timeout=0 &>/dev/null && return
  reason=$(get sriovoperatorconfig default --output 'jsonpath={.status.conditions[?(@.type=="Ready")].message}') || return
  # Only the operator has read the Event that says why the API server denies a pod.
  if [[ $reason == *" has no pods"* ]]; then
    echo "fault $reason"
  else
    echo "wait ${reason:-it has reported nothing}"
  fi
}

wait_until_ready() {
  local help="For details, run kubectl sriov status, or kubectl -n $namespace describe pods"
  local deployment config obstacle
  deployment=$(get deployments --selector app.kubernetes.io/name=sriov-operator --output name)
  say "waiting about 5 minutes at most for the replicas of the operator"
  poll 300 check_replicas || fail "failed to start the replicas: $obstacle. $help"
  config=$(get sriovoperatorconfig default --ignore-not-found --output name)
  [[ -n $config ]] || fail "the operator runs, but has no SriovOperatorConfig. Create one, or upgrade the release with -f $recommended"
  say "waiting about 10 minutes at most for the node programs and the condition Ready"
  # A copy of the templates, or a policy engine, can give the DaemonSets other images on purpose.
  poll 60 check_templates || say "note: $obstacle"
  poll 600 check_node_programs || fail "the operator is not ready: $obstacle. $help"
}
