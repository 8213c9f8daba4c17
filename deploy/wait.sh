# shellcheck shell=bash
# The part of deploy.sh that waits until an installation runs. macOS has only bash 3.2.
#
# A check prints a line for each finding, which begins with its kind:
#
#   wait    something has not happened yet
#   fault   Kubernetes reports an error, which fails the wait if it lasts
#   note    something is missing, but the installation is not the cause
#   seen    a fact that must stay the same, such as the restarts of a pod
#
# If a third of the nodes is down, Kubernetes replaces no further pod of a DaemonSet. The new images
# then stay untested until those nodes return.

# shellcheck disable=SC2154 # deploy.sh sets namespace and recommended.

period=3
# The kubelet repeats a failed pull after 10 seconds, and again after 20.
fault_limit=45

get() { kubectl -n "$namespace" get "$@"; }

# rows KIND FIELDS [FLAG]: prints the kind and the fields of each object, separated by |.
rows() { get "$1" --output "jsonpath={range .items[*]}$1|$2{\"\\n\"}{end}" "${@:3}"; }

ready_message() { get sriovoperatorconfig default --output 'jsonpath={.status.conditions[?(@.type=="Ready")].message}'; }

# Prints the DaemonSets whose new templates wait, each between spaces.
held_daemon_sets() {
  local message name
  message=$(ready_message) || true
  [[ $message != *"waiting for a new device plugin"* ]] || printf ' %s ' sriov-network-config-daemon
  for name in sriov-network-config-daemon sriov-device-plugin sriov-dra-driver; do
    [[ $message != *"waiting for the young pods of DaemonSet $name "* ]] || printf ' %s ' "$name"
  done
}

# Sets `earlier_states`. A node that has failed before the upgrade is no fault of the new images.
remember_failed_nodes() {
  earlier_states=$(rows sriovnetworknodestates '{.metadata.name}|{.status.conditions[?(@.type=="Degraded")].status}') || true
}

# poll LIMIT CHECK [STABLE]: repeats a check until it has had the same notes and facts, and nothing
# else, for STABLE seconds. After LIMIT seconds or a lasting fault, sets `obstacle` and fails.
poll() {
  local waited faulty=0 stable=0 findings='' earlier fault awaited culprit=''
  obstacle=
  for ((waited = 0; waited < $1 || stable > 0; waited += period)); do
    earlier=$findings
    findings=$("$2" | tr -d '\000-\011\013-\037') || findings="wait failed to read the cluster"
    fault=$(sed -n '/^fault /{s///p;q;}' <<<"$findings")
    awaited=$(sed -n '/^wait /{s///p;q;}' <<<"$findings")
    if [[ -n $fault ]]; then
      # Between two pulls, older kubelets name only the image, and not the cause.
      [[ $obstacle == *ErrImagePull* && $fault == *ImagePullBackOff* ]] || obstacle=$fault
      # A pod runs between its crashes, so only the fault of another pod begins a new count.
      [[ $'\n'$earlier == *$'\nfault '* || ${fault%% reports *} == "$culprit" ]] || faulty=0
      faulty=$((faulty + period)) stable=0 culprit=${fault%% reports *}
      ((faulty < fault_limit)) || break
    elif [[ -n $awaited ]]; then
      obstacle=$awaited stable=0
    elif ((stable > 0)) && [[ $findings != "$earlier" ]]; then
      obstacle="its pods keep restarting" stable=0
    elif ((stable < ${3:-0})); then
      stable=$((stable + period))
    else
      sed -n 's/^note /deploy: note: /p' <<<"$findings"
      return
    fi
    sleep "$period"
  done
  return 1
}

# check_pods KIND FIELDS [HELD]: checks the pods whose owners have this kind. pods.awk reads the
# fields. HELD is the output of held_daemon_sets.
check_pods() {
  local ready='{.status.conditions[?(@.type=="Ready")].status}'
  local hash='{.metadata.labels.controller-revision-hash}' owner='{.metadata.ownerReferences[0].name}'
  local own='.metadata.annotations.sriovnetwork\.openshift\.io'
  local unscheduled='.status.conditions[?(@.reason=="Unschedulable")]'
  local init='.status.initContainerStatuses[*].state.*' main='.status.containerStatuses[*].state.*'
  local pods="{.metadata.name}|$owner|{.spec.nodeName}"
  pods+='|{.metadata.labels.app\.kubernetes\.io/name}'
  pods+="|$hash|{.metadata.deletionTimestamp}|$ready|{$own/device-plugin-wait-config}"
  pods+="|{$init.reason};{$main.reason};{.status.containerStatuses[*].restartCount}"
  pods+=';{.status.initContainerStatuses[*].state.running.startedAt}'
  pods+="|{$unscheduled.message}{$init.message}{$main.message}"
  # An evicted pod keeps its error, although its owner has replaced it.
  local unfinished=--field-selector=status.phase!=Failed,status.phase!=Succeeded
  {
    echo "$earlier_states"
    rows nodes "{.metadata.name}|$ready|{$own/state}" && rows "$1" "$2" &&
      rows controllerrevisions "$owner|{.revision}|$hash" && rows pods "$pods" "$unfinished"
  } | awk -v kind="$1" -v held="${3:-}" -f deploy/pods.awk
}

check_replicas() {
  local progress sets='{.metadata.name}|{.metadata.labels.app\.kubernetes\.io/name}'
  sets+='|{.metadata.annotations.deployment\.kubernetes\.io/revision}'
  sets+='|{.status.conditions[?(@.type=="ReplicaFailure")].message}'
  check_pods replicasets "$sets" || return
  if ! progress=$(kubectl -n "$namespace" rollout status "$deployment" --watch=false 2>&1); then
    echo "wait the rollout has failed: $progress"
  elif [[ $progress == *"have been updated"* && $(get "$deployment" --output 'jsonpath={.spec.paused}') == true ]]; then
    echo "fault the Deployment is paused. To continue, run kubectl -n $namespace rollout resume $deployment"
  elif [[ $progress == *Waiting* ]]; then
    echo "wait ${progress##*$'\n'}"
  fi
}

# The condition Ready can still be that of the previous leader, so only the images show that the new
# one has written the DaemonSets.
check_templates() {
  local pod=.spec.template.spec name names=() variables='' held wanted deployed
  # A DaemonSet keeps its images while its template waits. The next step waits for the end of that.
  held=$(held_daemon_sets)
  [[ $held == *" sriov-device-plugin "* ]] || names+=(SRIOV_DEVICE_PLUGIN)
  [[ $held == *" sriov-network-config-daemon "* ]] ||
    names+=(SRIOV_NETWORK_CONFIG_DAEMON {SRIOV,SRIOV_INFINIBAND,OVS,RDMA}_CNI)
  ((${#names[@]} > 0)) || return 0
  for name in "${names[@]}"; do
    variables+="{$pod.containers[0].env[?(@.name==\"${name}_IMAGE\")].value} "
  done
  wanted=$(get "$deployment" --output "jsonpath=$variables") || return
  deployed=$(get daemonsets --output "jsonpath={.items[*]$pod..image}") || return
  for name in $wanted; do
    [[ " $deployed " == *" $name "* ]] || echo "wait no DaemonSet has the image $name"
  done
}

check_node_programs() {
  local pods reason sets='{.metadata.name}|{.metadata.labels.app\.kubernetes\.io/managed-by}'
  sets+='|{.metadata.generation}|{.status.observedGeneration}|{.status.desiredNumberScheduled}'
  sets+='|{.spec.updateStrategy.rollingUpdate.maxUnavailable}|{.spec.updateStrategy.rollingUpdate.maxSurge}'
  pods=$(check_pods daemonsets "$sets" "$(held_daemon_sets)") || return
  # The condition comes first, because the operator also reads the causes that only an Event has.
  if ! kubectl -n "$namespace" wait sriovoperatorconfig default --for=condition=Ready --timeout=0 &>/dev/null; then
    reason=$(ready_message) || return
    if [[ $reason == *" has no pods"* ]]; then
      echo "fault $reason"
    elif [[ $pods == *" is down, "* ]] && ! grep -qv " pods are not ready: " <<<"${reason//;/$'\n'}"; then
      # The condition keeps the last error of a pod whose node is down.
      echo "note the condition Ready is False: $reason"
    else
      echo "wait ${reason:-it has reported nothing}"
    fi
  fi
  echo "$pods"
}

wait_until_ready() {
  local help="For details, run kubectl sriov status, or kubectl -n $namespace describe pods"
  local deployment config obstacle
  deployment=$(get deployments --selector app.kubernetes.io/name=sriov-operator --output name)
  say "waiting for the replicas of the operator"
  poll 300 check_replicas || fail "failed to start the replicas: $obstacle. $help"
  config=$(get sriovoperatorconfig default --ignore-not-found --output name)
  [[ -n $config ]] || fail "the operator runs, but has no SriovOperatorConfig. Create one, or upgrade the release with --reset-then-reuse-values -f $recommended"
  say "waiting for the config daemon, the device plugin and the condition Ready"
  # A copy of the templates, or a policy engine, can give the DaemonSets other images on purpose.
  poll 60 check_templates || say "note: $obstacle"
  # The node programs have no readiness probe, so a pod is ready until its program crashes. The
  # last pod must run for minReadySeconds too. Each DaemonSet pauses up to three times for as long.
  # The template of the device plugin can wait 70 seconds for young pods, and then that of the DRA
  # driver.
  poll $((900 + 2 * 70)) check_node_programs 30 || fail "the operator is not ready: $obstacle. $help"
}
