apiVersion: machineconfiguration.openshift.io/v1
kind: MachineConfig
metadata:
  name: sriov-config-service
  labels: {{ labels }}
  # It has no owner that would say whose it is: its removal reboots nodes.
  annotations:
    sriovnetwork.openshift.io/operator-namespace: {{ namespace }}
spec:
  config:
    ignition:
      version: 3.2.0
    systemd:
      units:
        - name: sriov-config.service
          enabled: true
          contents: |
            [Unit]
            Description=Set up SR-IOV virtual functions before the network starts
            ConditionPathExists=!/etc/ignition-machine-config-encapsulated.json
            DefaultDependencies=no
            After=network-pre.target systemd-udev-settle.service systemd-sysusers.service systemd-sysctl.service
            Before=network.target NetworkManager.service systemd-networkd.service ovs-vswitchd.service ovsdb-server.service

            [Service]
            Type=oneshot
            ExecStart=/var/lib/sriov/sriov-network-config-daemon service --phase pre
            StandardOutput=journal+console

            [Install]
            WantedBy=multi-user.target
        - name: sriov-config-post-network.service
          enabled: true
          contents: |
            [Unit]
            Description=Finish the set-up of SR-IOV virtual functions when the network is there
            ConditionPathExists=!/etc/ignition-machine-config-encapsulated.json
            After=systemd-networkd-wait-online.service NetworkManager-wait-online.service openvswitch-switch.service sriov-config.service
            Before=kubelet.service

            [Service]
            Type=oneshot
            ExecStart=/var/lib/sriov/sriov-network-config-daemon service --phase post
            StandardOutput=journal+console

            [Install]
            WantedBy=multi-user.target
