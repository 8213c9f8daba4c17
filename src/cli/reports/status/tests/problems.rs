//! Tests the problems in the report and their remedies.

use super::*;
use crate::{certs::dry_run::WebhookTest, cli::reports::status::dry_run::WebhookTestStatus};

#[test]
fn the_config() {
    one_problem(
        &["not installed", "kubectl sriov crds | kubectl apply"],
        |world| world.config = unknown_kind(),
    );
    one_problem(&["there is no SriovOperatorConfig default"], |world| {
        world.config = Readable::Read(None);
        for part in world.configurations.values_mut() {
            *part = Readable::Read(None);
        }
    });
    let with = |conditions: &[Value]| Readable::Read(Some(object(config(conditions))));
    one_problem(&["no operator has reconciled", "get pods"], |world| {
        world.config = with(&[]);
    });
    one_problem(&["has not reconciled the latest change"], |world| {
        let mut old = condition("Ready", "True", "");
        old["observedGeneration"] = json!(2);
        world.config = with(&[old]);
    });
    one_problem(
        &["the condition Ready is False: injector: x", " events "],
        |world| {
            world.config = with(&[condition("Ready", "False", "injector: x")]);
        },
    );
    one_problem(
        &["the condition Degraded is True: gate y", " logs -l "],
        |world| {
            let conditions = [
                condition("Ready", "True", ""),
                condition("Degraded", "True", "gate y"),
            ];
            world.config = with(&conditions);
        },
    );
}

#[test]
fn a_config_that_is_stuck_in_deletion() {
    let deleting = |world: &mut StatusObjects| {
        let mut deleting = config(&[condition("Ready", "True", "")]);
        deleting["metadata"]["deletionTimestamp"] = json!("2027-01-15T07:30:00Z");
        world.config = Readable::Read(Some(object(deleting)));
    };
    one_problem(&["has the finalizers f", "wait for the operator"], deleting);
    let without_operator = problems(|world| {
        deleting(world);
        world.lease = Readable::Read(None);
    });
    assert!(
        without_operator[0].contains("kubectl sriov cleanup --namespace sriov"),
        "{without_operator:?}"
    );
}

#[test]
fn the_lease() {
    one_problem(&["no replica leads: there is no Lease"], |world| {
        world.lease = Readable::Read(None);
    });
    one_problem(&["released the Lease"], |world| {
        world.lease = Readable::Read(Some(lease("", now())));
    });
    one_problem(
        &["has not renewed the Lease since 2027-01-15T07:"],
        |world| {
            let then = crate::base::time::before(now(), HOUR);
            world.lease = Readable::Read(Some(lease("a", then)));
        },
    );
}

#[test]
fn the_webhooks() {
    one_problem(&["is enabled, but not registered"], |world| {
        world.configurations.insert(
            WebhookConfiguration::OperatorValidating,
            Readable::Read(None),
        );
    });
    let unanswered = problems(|world| world.pods = Readable::Read(Vec::new()));
    assert_eq!(unanswered.len(), 1, "{unanswered:?}");
    assert!(
        unanswered[0].contains("the API server denies"),
        "{unanswered:?}"
    );
    let without_bundle = problems(|world| {
        if let Some(Readable::Read(Some(live))) = world
            .configurations
            .get_mut(&WebhookConfiguration::OperatorMutating)
        {
            live["webhooks"][0]["clientConfig"]["caBundle"] = json!("");
        }
    });
    assert!(
        without_bundle[0].contains("no valid caBundle"),
        "{without_bundle:?}"
    );
}

#[test]
fn an_issuer_that_signs_for_other_namespaces() {
    let issue = |world: &mut StatusObjects, kind: &str, is_own_ca: bool| {
        let Some(Readable::Read(Some(secret))) = world.secrets.get_mut("operator-webhook-cert")
        else {
            panic!("the Secret is missing");
        };
        secret.metadata.annotations = object(json!({
            "cert-manager.io/issuer-kind": kind, "cert-manager.io/issuer-name": "company",
        }));
        if is_own_ca {
            let data = secret.data.as_mut().unwrap();
            data.insert("ca.crt".to_owned(), data["tls.crt"].clone());
        }
    };
    for kind in ["ClusterIssuer", "StepClusterIssuer"] {
        let said = [&format!("is from the {kind} company"), "use an Issuer"];
        one_problem(&said, |world| issue(world, kind, false));
    }
    for (kind, is_own_ca) in [("Issuer", false), ("ClusterIssuer", true)] {
        let found = problems(|world| issue(world, kind, is_own_ca));
        assert!(found.is_empty(), "{kind}: {found:?}");
    }
}

#[test]
fn the_certificates() {
    one_problem(&["Secret operator-webhook-cert", "is missing"], |world| {
        world
            .secrets
            .insert("operator-webhook-cert".to_owned(), Readable::Read(None));
    });
    one_problem(
        &["the CA bundle does not verify", "delete secret"],
        |world| {
            let other = STANDARD.encode(ca().certificate().to_pem());
            if let Some(Readable::Read(Some(live))) = world
                .configurations
                .get_mut(&WebhookConfiguration::OperatorValidating)
            {
                live["webhooks"][0]["clientConfig"]["caBundle"] = json!(other);
            }
        },
    );
    let late = problems(|world| {
        world.now = after(now(), HOUR * 26);
        world.lease = Readable::Read(Some(lease("a", world.now)));
    });
    assert!(
        late[0].contains("expires at") && late[0].contains("was not renewed"),
        "{late:?}"
    );
    let of_cert_manager = problems(|world| {
        world.now = after(now(), HOUR * 26);
        world.lease = Readable::Read(Some(lease("a", world.now)));
        for live in world.configurations.values_mut() {
            if let Readable::Read(Some(live)) = live {
                live["metadata"]["annotations"] = json!({"cert-manager.io/inject-ca-from": "a/b"});
            }
        }
    });
    assert!(
        of_cert_manager[0].contains("check the issuer"),
        "{of_cert_manager:?}"
    );
    let expired = problems(|world| {
        world.now = after(now(), Duration::from_hours(31));
        world.lease = Readable::Read(Some(lease("a", world.now)));
    });
    assert!(
        expired[0].contains("the certificate expired at"),
        "{expired:?}"
    );
}

#[test]
fn workloads_and_nodes() {
    one_problem(
        &[
            "DaemonSet sriov-device-plugin: 1 of 3",
            "describe daemonset sriov-device-plugin",
        ],
        |world| {
            if let Readable::Read(daemon_sets) = &mut world.daemon_sets {
                daemon_sets[1].status.as_mut().unwrap().number_ready = 1;
            }
        },
    );
    one_problem(
        &[
            "Deployment op: 1 of 2 pods are ready. One reports ImagePullBackOff: not found",
            "describe pod operator-2",
        ],
        |world| {
            if let Readable::Read(deployments) = &mut world.deployments {
                deployments[0].status.as_mut().unwrap().ready_replicas = Some(1);
            }
            if let Readable::Read(pods) = &mut world.pods {
                pods.push(object(json!({
                    "metadata": {"name": "operator-2", "labels": {"app.kubernetes.io/name": "sriov-operator"}},
                    "status": {"containerStatuses": [{
                        "name": "operator", "image": "x", "imageID": "", "ready": false, "restartCount": 0,
                        "state": {"waiting": {"reason": "ImagePullBackOff", "message": "not found"}},
                    }]},
                })));
            }
        },
    );
    let labels = "runs on no node, because no node has the labels kubernetes.io/os=linux,x=y";
    one_problem(&[labels, "configDaemonNodeSelector"], |world| {
        if let Readable::Read(daemon_sets) = &mut world.daemon_sets {
            daemon_sets[0] = object(json!({
                "metadata": {"name": "sriov-network-config-daemon"},
                "spec": {"selector": {}, "template": {"spec": {
                    "containers": [], "nodeSelector": {"kubernetes.io/os": "linux", "x": "y"},
                }}},
                "status": {
                    "observedGeneration": 1, "desiredNumberScheduled": 0, "numberReady": 0,
                    "currentNumberScheduled": 0, "numberMisscheduled": 0,
                },
            }));
        }
    });
    one_problem(&["node bm-1", "no firmware"], |world| {
        if let Readable::Read(states) = &mut world.node_states {
            states[1] = object(json!({
                "metadata": {"name": "bm-1"},
                "status": {"syncStatus": "Failed", "lastSyncError": "no firmware"},
            }));
        }
    });
}

#[test]
fn an_empty_cluster_needs_the_chart() {
    one_problem(&["is not installed", "install the Helm chart"], |world| {
        world.config = unknown_kind();
        world.lease = Readable::Read(None);
        world.deployments = Readable::Read(Vec::new());
        world.daemon_sets = Readable::Read(Vec::new());
        for part in world.configurations.values_mut() {
            *part = Readable::Read(None);
        }
    });
}

#[test]
fn an_upgrade_whose_new_pod_cannot_start() {
    one_problem(
        &["the update waits", "ErrImagePull", "describe pod new"],
        |world| {
            let mut deployments = world.deployments.read().unwrap().clone();
            let status = json!({"replicas": 3, "readyReplicas": 2, "updatedReplicas": 1});
            deployments[0].status = Some(object(status));
            world.deployments = Readable::Read(deployments);
            let mut new = operator_pod();
            new["metadata"]["name"] = json!("new");
            new["status"] =
                json!({"containerStatuses": [{"state": {"waiting": {"reason": "ErrImagePull"}}}]});
            world.pods = Readable::Read(vec![object(operator_pod()), object(new)]);
        },
    );
}

#[test]
fn a_list_of_all_namespaces_that_fails() {
    one_problem(&["failed to list the networks: broken"], |world| {
        world.networks.insert(
            NetworkKind::Ib,
            Readable::from_failure("failed to list the networks: broken"),
        );
    });
    for networks in [vec![], vec![network("new", "", &json!([]))]] {
        one_problem(&["NetworkAttachmentDefinitions: broken"], |world| {
            world
                .networks
                .insert(NetworkKind::Sriov, Readable::Read(networks));
            world.nodes = offering("fast");
            world.nads =
                Readable::from_failure("failed to list the NetworkAttachmentDefinitions: broken");
        });
    }
    for nads in [denied(), unknown_kind()] {
        assert_eq!(problems(|world| world.nads = nads), [""; 0]);
    }
}

#[test]
fn missing_admission_policies() {
    one_problem(
        &["bindings are missing: a, b", "docs/install/openshift.md"],
        |world| world.missing_admission_policies = Readable::Read(vec!["a", "b"]),
    );
    let unknown = problems(|world| world.missing_admission_policies = denied());
    assert_eq!(unknown, [""; 0]);
}

#[test]
fn a_replica_on_a_node_that_is_not_selected() {
    let with_replica = |world: &mut StatusObjects, selector| {
        let mut deployments = world.deployments.read().unwrap().clone();
        let spec = deployments[0].spec.as_mut().unwrap();
        let mut pod = operator_pod();
        spec.template.spec.get_or_insert_default().node_selector =
            Some(object(json!({"trusted": "1"})));
        world.deployments = Readable::Read(deployments);
        pod["spec"]["nodeName"] = json!("a");
        pod["spec"]["nodeSelector"] = selector;
        world.pods = Readable::Read(vec![object(pod)]);
    };
    for older in [json!(null), json!({"trusted": "0"})] {
        one_problem(
            &["gives node a the token", "delete pod operator-1 --force"],
            |world| with_replica(world, older),
        );
    }
    // An admission plugin can add labels to the node selector.
    let current = json!({"trusted": "1", "zone": "a"});
    assert_eq!(
        problems(|world| with_replica(world, current.clone())),
        [""; 0]
    );
    one_problem(&["gives node a the token"], |world| {
        with_replica(world, current);
        world.replica_nodes = object(json!({"a": {"zone": "a"}}));
    });
    let on_a_selected_node = problems(|world| {
        with_replica(world, json!(null));
        world.replica_nodes = object(json!({"a": {"trusted": "1"}}));
    });
    assert_eq!(on_a_selected_node, [""; 0]);
}

#[test]
fn mirror_pods() {
    let with_mirror_pod = |world: &mut StatusObjects| {
        let mut mirror = operator_pod();
        mirror["metadata"]["name"] = json!("m");
        mirror["metadata"]["annotations"] = json!({"kubernetes.io/config.mirror": ""});
        mirror["spec"]["nodeName"] = json!("a");
        world.pods = Readable::Read(vec![object(operator_pod()), object(mirror)]);
    };
    one_problem(
        &["has 1, such as m of node a", "delete pod m --force"],
        with_mirror_pod,
    );
    one_problem(&["failed to list the pods: malformed object m"], |world| {
        world.pods = Readable::from_failure("failed to list the pods: malformed object m");
    });
    let beside_the_control_plane = problems(|world| {
        with_mirror_pod(world);
        world.namespace = "kube-system".to_owned();
    });
    assert!(
        beside_the_control_plane
            .iter()
            .all(|it| !it.contains("mirror"))
    );
}

#[test]
fn pods_that_the_condition_reports_are_one_problem() {
    let with_message = |world: &mut StatusObjects, reason: &str| {
        let ready = condition("Ready", "False", "the message");
        let causes = causes(&json!([{"reason": reason, "object": "device-plugin"}]));
        world.config = Readable::Read(Some(object(config(&[ready, causes]))));
        let mut plugin: Value = daemon_set("sriov-device-plugin");
        plugin["status"]["numberReady"] = 1.into();
        world.daemon_sets = Readable::Read(vec![object(plugin)]);
    };
    for reason in ["PodsNotReady", "PodsNotCreated"] {
        one_problem(&["the message", "describe daemonset"], |world| {
            with_message(world, reason);
        });
    }
    let two_faults = problems(|world| with_message(world, "NotDeployed"));
    assert_eq!(two_faults.len(), 2, "{two_faults:?}");
}

#[test]
fn a_stalled_node_with_a_known_error_is_one_problem() {
    one_problem(&["node n", "no space left"], |world| {
        let stalled = condition("NodesStalled", "True", "n: the config daemon fails");
        let conditions = [condition("Ready", "True", ""), stalled];
        world.config = Readable::Read(Some(object(config(&conditions))));
        let state =
            json!({"metadata": {"name": "n"}, "status": {"lastSyncError": "no space left"}});
        world.node_states = Readable::Read(vec![object(state)]);
    });
}

#[test]
fn a_failed_dry_run_is_one_problem_although_all_pods_are_ready() {
    let test = WebhookTest::failed(WebhookConfiguration::OperatorValidating, "Bad Gateway");
    for degraded in ["False", "True"] {
        one_problem(&[&test.message, "NO_PROXY"], |world| {
            let conditions = [
                condition("Ready", "True", ""),
                condition("Degraded", degraded, &test.message),
                causes(&json!([{"reason": "WebhookUnreachable"}])),
            ];
            world.config = Readable::Read(Some(object(config(&conditions))));
            world.webhook_test = Some(WebhookTestStatus {
                test: test.clone(),
                stored_since: None,
            });
        });
    }
}

/// Gives the world one policy that is not ready for this reason, and whose rollout rests.
fn with_unready_policy(world: &mut StatusObjects, reason: &str, vfs: u8, nodes: u8) {
    let mut ready = condition("Ready", "False", "no VF");
    ready["reason"] = json!(reason);
    let mut progressing = condition("Progressing", "False", "");
    progressing["reason"] = match reason {
        "WaitingForNodes" => json!(reason),
        _ => json!("NotProgressing"),
    };
    let mut policy: Value = policy("a", &json!(1));
    policy["metadata"]["generation"] = json!(3);
    policy["spec"]["numVfs"] = json!(vfs);
    policy["spec"]["nicSelector"] = json!({"vendor": "8086"});
    policy["status"] = json!({"conditions": [ready, progressing], "matchedNodeCount": nodes});
    world.policies = Readable::Read(vec![object(policy)]);
}

#[test]
fn a_policy_that_asks_for_no_vfs_is_no_problem() {
    for (vfs, expected) in [(0, 0), (4, 1)] {
        let found = problems(|world| with_unready_policy(world, "PolicyNotReady", vfs, 1));
        assert_eq!(found.len(), expected, "{found:?}");
    }
}

#[test]
fn a_config_daemon_without_nodes_is_one_problem_unless_the_policies_wait() {
    for (reason, expected) in [("NoMatchingNodes", 1), ("WaitingForNodes", 0)] {
        let found = problems(|world| {
            with_unready_policy(world, reason, 4, 0);
            let mut daemon: Value = daemon_set("sriov-network-config-daemon");
            daemon["status"]["observedGeneration"] = json!(1);
            daemon["status"]["desiredNumberScheduled"] = json!(0);
            world.daemon_sets = Readable::Read(vec![object(daemon)]);
        });
        assert_eq!(found.len(), expected, "{found:?}");
    }
}

#[test]
fn a_webhook_that_is_turned_off_in_an_outage_must_be_deleted() {
    for is_on in [true, false] {
        let found = problems(|world| {
            let mut config = config(&[]);
            config["spec"]["enableOperatorWebhook"] = is_on.into();
            world.config = Readable::Read(Some(object(config)));
            world.pods = Readable::Read(Vec::new());
        });
        let remedy = "kubectl delete ValidatingWebhookConfiguration sriov-operator-webhook-config";
        assert_eq!(found.concat().contains(remedy), !is_on, "{found:?}");
    }
}

#[test]
fn an_operator_without_its_image_is_one_problem() {
    one_problem(
        &["ImagePullBackOff", "imagePullSecrets", "no ready pod"],
        |world| {
            let mut pod = operator_pod();
            pod["status"] = json!({"containerStatuses": [{
                "name": "operator", "image": "", "imageID": "", "ready": false, "restartCount": 0,
                "state": {"waiting": {"reason": "ImagePullBackOff"}},
            }]});
            world.pods = Readable::Read(vec![object(pod)]);
            let mut deployments = json!(world.deployments.read());
            deployments[0]["status"] = json!({});
            world.deployments = Readable::Read(object(deployments));
            world.config = Readable::Read(Some(object(config(&[]))));
            world.lease = Readable::Read(None);
            world.webhook_test = Some(WebhookTestStatus {
                test: WebhookTest::failed(WebhookConfiguration::OperatorValidating, "no endpoints"),
                stored_since: None,
            });
        },
    );
}

#[test]
fn many_nodes_with_the_same_failure_are_one_problem() {
    one_problem(
        &["30 nodes are not configured", "explain node/n0"],
        |world| {
            let stalled = condition("NodesStalled", "True", "n0: x; n1: x; and 28 more nodes");
            let conditions = [condition("Ready", "True", ""), stalled];
            world.config = Readable::Read(Some(object(config(&conditions))));
            let status = json!({"syncStatus": "Failed"});
            let state =
                |n| object(json!({"metadata": {"name": format!("n{n}")}, "status": status}));
            world.node_states = Readable::Read((0..30).map(state).collect());
        },
    );
}
