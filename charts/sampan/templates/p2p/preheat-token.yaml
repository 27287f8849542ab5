{{- $name := include "sampan.p2p.preheatSecret" . }}
{{- if and $name (not .Values.p2p.preheatSecret) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "supernode") | nindent 4 }}
data:
  token: {{ include "sampan.storedSecret" (list . $name "token") | default (randAlphaNum 43 | b64enc) | quote }}
{{- end }}
