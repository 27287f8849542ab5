{{- $persistence := .Values.registry.persistence }}
{{- if and .Values.registry.enabled (include "sampan.registry.hasVolume" .) (not $persistence.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "sampan.name" (list . "registry") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- include "sampan.storageClass" $persistence.storageClass | nindent 2 }}
  resources:
    requests:
      storage: {{ quote $persistence.size }}
{{- end }}
