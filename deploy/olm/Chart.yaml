# Do not install this chart. With it, bundle.sh creates the bundle for the Operator Lifecycle Manager (OLM).
apiVersion: v2
name: sriov-operator-olm-bundle
version: 0.0.0
