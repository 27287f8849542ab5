{{- if and .Values.registry.enabled (not .Values.registry.serviceAccount.existingName) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "sampan.name" (list . "registry") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
  {{- $account := .Values.registry.serviceAccount }}
  {{- $identity := $account.azureClientId | empty | ternary dict (dict "azure.workload.identity/client-id" $account.azureClientId) }}
  annotations: {{- merge $identity ($account.annotations | default dict) | include "sampan.stringMap" | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
