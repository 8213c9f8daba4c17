{{- include "sriov-operator.readValues" . -}}
# The NICs that policies can select: vendor, device id of the physical function, device id of its virtual functions. Each key is only a
# name for people.
apiVersion: v1
kind: ConfigMap
metadata:
  name: supported-nic-ids
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
data:
  Intel_i40e_158a: "8086 158a 154c"
  Intel_i40e_158b: "8086 158b 154c"
  Intel_i40e_1572: "8086 1572 154c"
  Intel_ixgbe_1563: "8086 1563 1565"
  Intel_igb_10c9: "8086 10c9 10ca"
  Intel_i40e_1589: "8086 1589 154c"
  Intel_i40e_1581: "8086 1581 154c"
  Intel_i40e_15ff: "8086 15ff 154c"
  Intel_i40e_0d58: "8086 0d58 154c"
  Intel_i40e_1583: "8086 1583 154c"
  Intel_ice_1592: "8086 1592 1889"
  Intel_ice_1593: "8086 1593 1889"
  Intel_ice_159b: "8086 159b 1889"
  Intel_ice_1599: "8086 1599 1889"
  Intel_ice_1591: "8086 1591 1889"
  Intel_ice_188a: "8086 188a 1889"
  Intel_ice_124d: "8086 124d 1889"
  Intel_ice_124c: "8086 124c 1889"
  Intel_ice_579c: "8086 579c 1889"
  Intel_ice_579d: "8086 579d 1889"
  Intel_ice_579e: "8086 579e 1889"
  Intel_ice_12d2: "8086 12d2 1889"
  Intel_ice_12d3: "8086 12d3 1889"
  Intel_ice_1249: "8086 1249 1889"
  Intel_ice_124a: "8086 124a 1889"
  Nvidia_mlx5_1013: "15b3 1013 1014"
  Nvidia_mlx5_1015: "15b3 1015 1016"
  Nvidia_mlx5_1017: "15b3 1017 1018"
  Nvidia_mlx5_1019: "15b3 1019 101a"
  Nvidia_mlx5_101b: "15b3 101b 101c"
  Nvidia_mlx5_101d: "15b3 101d 101e"
  Nvidia_mlx5_101f: "15b3 101f 101e"
  Nvidia_mlx5_1021: "15b3 1021 101e"
  Nvidia_mlx5_1023: "15b3 1023 101e"
  Nvidia_mlx5_1025: "15b3 1025 101e"
  Nvidia_mlx5_a2d6: "15b3 a2d6 101e"
  Nvidia_mlx5_a2dc: "15b3 a2dc 101e"
  Broadcom_bnxt_16d7: "14e4 16d7 16dc"
  Broadcom_bnxt_1750: "14e4 1750 1806"
  Qlogic_qede_1654: "1077 1654 1664"
  Virtio_net_1000: "1af4 1000 1000"
  Virtio_net_1041: "1af4 1041 1041"
  Marvell_octep_b200: "177d b200 b203"
  Marvell_octep_b100: "177d b100 b103"
  Marvell_octep_b600: "177d b600 b603"
  Marvell_octep_b900: "177d b900 b903"
  Marvell_octep_ba00: "177d ba00 ba03"
  Amazon_ena_ec20: "1d0f ec20 ec20"
  {{- if .Values.supportedOpenShiftNICs }}
  OpenShift_ixgbe_10fb: "8086 10fb 10ed"
  OpenShift_ixgbe_154d: "8086 154d 10ed"
  OpenShift_ixgbe_1528: "8086 1528 1515"
  OpenShift_mlx4_1007: "15b3 1007 1004"
  OpenShift_bnxt_1751: "14e4 1751 1806"
  OpenShift_qede_8070: "1077 8070 8090"
  OpenShift_qede_1656: "1077 1656 1664"
  OpenShift_ionic_1002: "1dd8 1002 1003"
  {{- end }}
  {{- range $line := .Values.supportedExtraNICs }}
  {{- range $name, $ids := regexReplaceAll "(?m)^ +" $line "" | fromYaml }}
  {{- if not (regexMatch "^[0-9a-fA-F]{4} [0-9a-fA-F]{4} [0-9a-fA-F]{4}$" (toString $ids)) }}
  {{- fail (printf "supportedExtraNICs: %q must be a name and three PCI ids, such as 'MyNIC: \"8086 1521 1520\"'" $line) }}
  {{- end }}
  {{ $name | quote }}: {{ $ids | quote }}
  {{- end }}
  {{- end }}
