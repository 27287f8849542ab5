{{- if and .Values.p2p.enabled (not .Values.p2p.existingSecret) }}
{{- $name := include "sampan.p2p.secret" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "supernode") | nindent 4 }}
data:
  {{- with (lookup "v1" "Secret" .Release.Namespace $name).data }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- $authority := genCAWithKey "Sampan P2P" 3650 (genPrivateKey "ecdsa") }}
  authority.crt: {{ b64enc $authority.Cert }}
  authority.key: {{ b64enc $authority.Key }}
  signing.key: {{ genPrivateKey "ed25519" | b64enc }}
  join.key: {{ randBytes 32 | b64enc }}
  defaults-version: {{ b64enc "2" }}
  {{- end }}
{{- end }}
