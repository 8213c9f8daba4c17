{{- include "sriov-operator.readValues" . -}}
{{- $certificates := .Values.operator.admissionControllers.certificates }}
{{- if and (eq (include "sriov-operator.certificateMode" .) "cert-manager") $certificates.certManager.generateSelfSigned }}
# The same as certs/cert-manager. The CA keeps the bundle valid while cert-manager renews the certificates.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: sriov-operator-selfsigned
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: sriov-operator-cert-manager-ca
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  isCA: true
  commonName: sriov-operator-cert-manager-ca
  secretName: sriov-operator-cert-manager-ca
  duration: 87600h
  renewBefore: 29200h
  privateKey:
    algorithm: ECDSA
    size: 256
    # A renewed CA with the same key still verifies the certificates that the old CA signed.
    rotationPolicy: Never
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: sriov-operator-selfsigned
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: sriov-operator-cert-manager
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  ca:
    secretName: sriov-operator-cert-manager-ca
{{- range $service, $secret := dict "operator-webhook-service" $certificates.secretNames.operator "network-resources-injector-service" $certificates.secretNames.injector }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  # The annotations of the webhook configurations name this Certificate for the CA injector.
  name: {{ $secret | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" $ | nindent 4 }}
spec:
  secretName: {{ $secret | quote }}
  dnsNames:
    - {{ $service }}.{{ $.Release.Namespace }}.svc
    - {{ $service }}.{{ $.Release.Namespace }}.svc.cluster.local
  usages:
    - digital signature
    - server auth
  duration: 2160h
  renewBefore: 720h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: sriov-operator-cert-manager
{{- end }}
{{- end }}
