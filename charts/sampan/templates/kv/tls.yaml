{{- /* One certificate for all members and clients. Its CA's key is not stored. */}}
{{- if and .Values.kv.enabled .Values.kv.tls.enabled (not .Values.kv.tls.existingSecret) }}
{{- $name := include "sampan.kv.clientSecret" . }}
{{- $data := lookup "v1" "Secret" .Release.Namespace $name | dig "data" dict }}
{{- if not $data }}
  {{- $hosts := list }}
  {{- range list "pd" "store" }}
    {{- $hosts = append $hosts (include "sampan.kv.domain" (list $ .) | printf "*.%s") }}
  {{- end }}
  {{- $ca := genCAWithKey (print $name "-ca") 3650 (genPrivateKey "ecdsa") }}
  {{- $pair := genSignedCertWithKey $name nil $hosts 3650 $ca (genPrivateKey "ecdsa") }}
  {{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "store") | nindent 4 }}
type: kubernetes.io/tls
data: {{- toYaml $data | nindent 2 }}
{{- end }}
