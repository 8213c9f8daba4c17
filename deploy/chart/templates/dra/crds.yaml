{{- include "sriov-operator.readValues" . -}}
{{- if and (include "sriov-operator.hasDra" .) (dig "installCrds" true (.Values.dra | default dict)) }}
{{- range $kind, $plural := dict "DeviceAttributes" "deviceattributes" "SriovResourcePolicy" "sriovresourcepolicies" }}
---
# The schema accepts every spec, because the operator writes these objects and the API of the driver still changes.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: {{ $plural }}.sriovnetwork.k8snetworkplumbingwg.io
  labels:
    {{- include "sriov-operator.labels" $ | nindent 4 }}
spec:
  group: sriovnetwork.k8snetworkplumbingwg.io
  scope: Namespaced
  names:
    kind: {{ $kind }}
    plural: {{ $plural }}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              x-kubernetes-preserve-unknown-fields: true
{{- end }}
{{- end }}
