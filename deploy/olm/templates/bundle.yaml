{{- /* The objects of the chart are in the value "objects". */ -}}
{{- $objects := compact .Values.objects }}
{{- $operator := dict }}
{{- $byName := dict }}
{{- range $objects }}
{{- $_ := set $byName (printf "%s/%s" .kind .metadata.name) . }}
{{- if eq .kind "Deployment" }}{{ $operator = . }}{{ end }}
{{- end }}
{{- $version := get $operator.metadata.labels "app.kubernetes.io/version" }}
{{- $container := first $operator.spec.template.spec.containers }}
{{- /* OLM lets every user with the role "edit" create networks, and does not install the admission policy that checks them. */}}
{{- $_ := set $container "env" (append $container.env (dict "name" "NETWORKS_IN_ALL_NAMESPACES" "value" "false")) }}
{{- /* OLM replaces a ConfigMap of the bundle at each upgrade, which would remove the NICs that users
       have added. So the bundle leaves the list out, and the operator adds these NICs to it. */}}
{{- $nics := list }}
{{- range $name, $ids := dig "ConfigMap/supported-nic-ids" "data" dict $byName }}
{{- $nics = append $nics (printf "%s=%s" $name $ids) }}
{{- end }}
{{- $_ := set $container "env" (append $container.env (dict "name" "BUNDLED_NICS" "value" (join "," $nics))) }}
{{- with get $byName (printf "Role/%s" $operator.metadata.name) }}
{{- $_ := set . "rules" (concat .rules $.Values.extraRules) }}
{{- end }}
{{- $bound := list }}
apiVersion: operators.coreos.com/v1alpha1
kind: ClusterServiceVersion
metadata:
  name: sriov-operator.v{{ $version }}
  annotations:
    alm-examples: {{ toJson .Values.examples | quote }}
    capabilities: Seamless Upgrades
    categories: Networking
    containerImage: {{ $container.image }}
    description: SR-IOV networking for Kubernetes and OpenShift
    {{- /* OLM replaces each earlier version. The bundles of the upstream operator have the versions of OpenShift, and OLM replaces
           one only if its Subscription is changed to this package. */}}
    olm.skipRange: "<{{ $version }} || >=4.0.0-0"
    operatorframework.io/suggested-namespace: openshift-sriov-network-operator
    {{- /* The console creates the namespace from this template. Without its labels, Pod Security can reject the config daemon. */}}
    {{- range $objects }}
    {{- if eq .kind "Namespace" }}
    {{- $labels := omit .metadata.labels "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/version" }}
    operatorframework.io/suggested-namespace-template: {{ set (pick . "apiVersion" "kind") "metadata" (dict "name" .metadata.name "labels" $labels "annotations" (pick .metadata.annotations "openshift.io/node-selector")) | toJson | quote }}
    {{- end }}
    {{- end }}
  labels:
    operatorframework.io/arch.amd64: supported
    operatorframework.io/arch.arm64: supported
    operatorframework.io/os.linux: supported
spec:
  displayName: SR-IOV Operator
  description: |
    The operator configures SR-IOV network cards, and gives their virtual functions to pods. It keeps the API of the SR-IOV network operator.

    Create a `SriovOperatorConfig` with the name `default` in the namespace of the operator. Networks need Multus.

    **Apply the ValidatingAdmissionPolicies and the NetworkPolicy of the chart first**, because OLM does not install them. Without them, a compromised node can
    change other nodes and the pods of the operator. `docs/install/openshift.md` has the command, and shows how to allow networks outside the namespace of the operator.
  version: {{ $version }}
  maturity: alpha
  minKubeVersion: 1.30.0
  keywords: [sriov, network, operator]
  provider:
    name: sriov-operator
  installModes:
    - { type: OwnNamespace, supported: true }
    - { type: SingleNamespace, supported: false }
    - { type: MultiNamespace, supported: false }
    - { type: AllNamespaces, supported: false }
  customresourcedefinitions:
    owned:
      {{- range $objects }}
      {{- if eq .kind "CustomResourceDefinition" }}
      {{- $crd := first .spec.versions }}
      - name: {{ .metadata.name }}
        kind: {{ .spec.names.kind }}
        version: {{ $crd.name }}
        displayName: {{ .spec.names.kind }}
        description: {{ $crd.schema.openAPIV3Schema.description | default .spec.names.kind | quote }}
      {{- end }}
      {{- end }}
  relatedImages:
    - name: operator
      image: {{ $container.image }}
    {{- range $container.env }}
    {{- if hasSuffix "_IMAGE" .name }}
    - name: {{ .name | trimSuffix "_IMAGE" | lower | replace "_" "-" }}
      image: {{ .value }}
    {{- end }}
    {{- end }}
  install:
    strategy: deployment
    spec:
      {{- range $field, $kind := dict "permissions" "Role" "clusterPermissions" "ClusterRole" }}
      {{ $field }}:
        {{- range $objects }}
        {{- if eq .kind (printf "%sBinding" $kind) }}
        {{- $role := printf "%s/%s" .roleRef.kind .roleRef.name }}
        {{- $bound = append $bound $role }}
        - serviceAccountName: {{ (first .subjects).name }}
          rules:
            {{- (get $byName $role).rules | toYaml | nindent 12 }}
        {{- end }}
        {{- end }}
      {{- end }}
      deployments:
        - name: {{ $operator.metadata.name }}
          label:
            {{- $operator.metadata.labels | toYaml | nindent 12 }}
          spec:
            {{- $operator.spec | toYaml | nindent 12 }}
{{- /* OLM creates the accounts and the roles that the ClusterServiceVersion names. It sets the namespace of the other objects. */}}
{{- $supported := list "CustomResourceDefinition" "PodDisruptionBudget" "Role" "ClusterRole" }}
{{- range $objects }}
{{- $isReader := hasPrefix "metrics-exporter-reader" .metadata.name }}
{{- if or $isReader (and (has .kind $supported) (not (has (printf "%s/%s" .kind .metadata.name) $bound))) }}
---
{{ toYaml (set . "metadata" (omit .metadata "namespace")) }}
{{- end }}
{{- end }}
