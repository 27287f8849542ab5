{{- if and .Values.registry.enabled (not .Values.registry.serviceAccount.existingName) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "sampan.name" (list . "registry") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
  annotations: {{- include "sampan.stringMap" .Values.registry.serviceAccount.annotations | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
