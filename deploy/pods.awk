# Judges the pods of an installation for wait.sh, which explains the lines that this program prints.
# `kind` is replicasets for the replicas of the operator, and daemonsets for the node programs.
# The errors of an old template do not count, because the new one can be their repair.

BEGIN { FS = "|" }

$1 == "nodes" {
  is_up[$2] = $3 == "True"
  requests_drain[$2] = $4 ~ /_Required$/
}

$1 == "sriovnetworknodestates" { had_failed[$2] = $3 == "True" }

$1 == "replicasets" && kind == $1 && $3 == "sriov-operator" && $4 + 0 > revision {
  newest_set = $2; revision = $4 + 0; refusal = $5
}

$1 == "daemonsets" && kind == $1 && $3 == "sriov-operator" {
  if ($4 != $5) print "wait Kubernetes has not read the new DaemonSet " $2
  desired[$2] = $6 + 0
  # A DaemonSet has either maxUnavailable or maxSurge.
  limit = $7 == "0" ? $8 : $7
  at_once[$2] = limit ~ /%$/ ? $6 * limit / 100 : limit + 0
}

# Only the hash identifies a template, because a revert keeps the pods of an earlier generation.
$1 == "controllerrevisions" && $3 + 0 > last_revision[$2] {
  last_revision[$2] = $3 + 0; newest_hash[$2] = $4 ""
}

$1 == "pods" {
  pod = $2; owner = $3; node = $4; application = $5; hash = $6 ""
  is_deleted = $7 != ""; is_ready = $8 == "True"; waits_for_daemon = $9 != ""
  # The field has the reasons of the init containers, those of the others, their restarts, and the
  # start of a running init container. If there is one, the others can have ended for a reboot.
  split($10, containers, ";")
  if (containers[4] != "") containers[2] = ""
  error = containers[1] " " containers[2]; restarts = containers[3]; message = $11
  gsub(/ContainerCreating|PodInitializing|Completed/, "", error)
  sub(/^ +/, "", error)
  sub(/ .*/, "", error)
  # The device plugin ends with code 0 after most errors.
  if (error == "" && containers[2] ~ /Completed/) {
    error = "Completed"; message = "its program has ended, and its log has the cause"
  }
  is_down = node != "" && !is_up[node]
  if (kind == "replicasets" && application == "sriov-operator" && !is_down) check_replica()
  if (owner in desired) check_node_program()
}

# An old replica releases the Lease some seconds before it ends.
function check_replica() {
  if (is_deleted) print "wait the old pod " pod " has not stopped"
  else if (owner == newest_set && (error message) != "") report_pod()
}

function check_node_program() {
  if (is_down) {
    excuse("is down")
  } else if (is_deleted || index(held, " " owner " ") || hash != newest_hash[owner]) {
    if (is_ready && !is_deleted) outdated[owner]++
  } else if (is_ready) {
    running[owner]++
    if (restarts ~ /[1-9]/) print "seen " restarts " restarts of " pod
  } else if (waits_for_daemon && error == "" && requests_drain[node]) {
    excuse("is in a change that needs a drain")
  } else if (waits_for_daemon && error == "" && had_failed[node]) {
    excuse("was Degraded before the upgrade")
  } else {
    report_pod()
  }
}

function excuse(cause) {
  if (!is_noted[owner, node]++) excused[owner]++
  if (!is_noted[node]++) print "note node " node " " cause ", so its programs start later"
}

function report_pod(    place) {
  place = "pod " pod (node == "" ? "" : " on node " node)
  if (message != "") message = ": " message
  if (error != "") print "fault " place " reports " error message
  else if (waits_for_daemon) print "wait " place " waits for its config daemon"
  else print "wait " place " is not ready" message
}

END {
  if (refusal != "") print "fault " refusal
  for (set in desired) {
    missing = desired[set] - running[set] - excused[set]
    # Kubernetes replaces no further pod while too many are unavailable.
    is_stuck = excused[set] > 0 && excused[set] >= at_once[set] && missing <= outdated[set]
    if (is_stuck && outdated[set] > 0) {
      print "note until then, DaemonSet " set " keeps its old pods on " outdated[set] " of the other nodes"
      if (!running[set]) print "note no node has tried its new images, so check kubectl sriov status later"
    } else if (missing > 0) {
      print "wait DaemonSet " set " runs " (running[set] + 0) " of " desired[set] " new pods"
    } else if (desired[set] == 0 && set == "sriov-network-config-daemon") {
      print "note the config daemon selects no node. Add nodes, or set sriovOperatorConfig.configDaemonNodeSelector"
    }
  }
}
