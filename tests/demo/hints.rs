//! The commands that a user can try while the demo keeps its cluster. `test-kept.sh` runs them.

use std::path::Path;

use crate::certificates::webhook_host;
use crate::stage::Stage;
use crate::story::OPERATOR_WEBHOOK;
use crate::support::{assets, manifests, operator};

/// The commands that work in each cluster of the demo.
const COMMANDS: &str = "
# Look around, try the webhooks, and let the operator repair one:
kubectl sriov status
kubectl sriov nics
kubectl sriov vfs
kubectl -n sriov-network-operator get sriovoperatorconfigs,sriovnetworknodestates,daemonsets
kubectl create --dry-run=server -f tests/demo/impossible-policy.yaml
kubectl create --dry-run=server -o yaml -f tests/demo/pod.yaml
kubectl delete mutatingwebhookconfiguration network-resources-injector-config
";
/// The commands that change the nodes, which only a cluster that the demo booted allows.
const CHANGES: &str = r#"
# Turn on the metrics exporter, and the bridges that examples/switchdev.yaml needs:
kubectl -n sriov-network-operator patch sriovoperatorconfig default --type merge \
  --patch '{"spec": {"featureGates": {"metricsExporter": true, "manageSoftwareBridges": true}}}'

# No container runs here, so `kubectl sriov verify` cannot work.
# The nodes follow your policies, but never reboot. Give a free NIC its VFs:
kubectl sriov generate --node worker-0 --nic ens2f0 --vfs 4 --subnet 192.0.2.0/24 --name fast > fast.yaml
kubectl sriov plan -f fast.yaml
kubectl apply -f fast.yaml
kubectl sriov rollout status

# The policies of the README and of the examples need the same NICs, so free them first:
kubectl -n sriov-network-operator delete sriovnetworks,sriovnetworknodepolicies --all
kubectl sriov rollout status

# Then try one example at a time. These NICs also allow bonding, dpdk, kubevirt, rdma and switchdev:
kubectl apply -f examples/vlan.yaml
kubectl sriov rollout status
kubectl delete -f examples/vlan.yaml
"#;

/// Returns the commands as a script for a shell.
pub(crate) fn all(stage: &Stage) -> String {
    let changes = if stage.cluster.is_some() { CHANGES } else { "" };
    [&environment(stage), COMMANDS, &review(stage), changes].concat()
}

fn environment(stage: &Stage) -> String {
    let mut programs = vec![operator::binary()];
    if stage.cluster.is_some() {
        programs.push(assets::binary("kubectl"));
    }
    let folders = programs.iter().flatten().filter_map(|it| it.parent());
    format!(
        "cd {}\nexport KUBECONFIG={}\nexport PATH={}:\"$PATH\"\n",
        quote(manifests::root()),
        quote(&stage.kubeconfig),
        folders.map(quote).collect::<Vec<_>>().join(":")
    )
}

fn review(stage: &Stage) -> String {
    let ca = quote(stage.directory.path().join("ca.crt"));
    let (ip, port) = (stage.operator.pod().ip, stage.operator.webhook().port());
    let host = format!("{}:{port}", webhook_host());
    let bundle = "{{(index .webhooks 0).clientConfig.caBundle | base64decode}}";
    let path = "{{(index .webhooks 0).clientConfig.service.path}}";
    format!(
        r"
# Send an AdmissionReview as the API server does. The webhook denies its 100 VFs:
kubectl get validatingwebhookconfiguration {OPERATOR_WEBHOOK} \
  -o go-template='{bundle}' > {ca}
curl -sS -w '\n' --noproxy '*' --cacert {ca} \
  -H 'Content-Type: application/json' --data @tests/demo/review.json \
  --resolve {host}:{ip} \
  https://{host}$(kubectl get validatingwebhookconfiguration {OPERATOR_WEBHOOK} \
  -o go-template='{path}')
"
    )
}

/// Returns a path as one word of a shell.
fn quote(path: impl AsRef<Path>) -> String {
    let text = path.as_ref().display().to_string();
    format!("'{}'", text.replace('\'', r"'\''"))
}
