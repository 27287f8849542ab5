{{- $certManager := .Values.expose.tls.certManager }}
{{- if and .Values.registry.enabled $certManager.issuer }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "sampan.name" (list . "registry") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
spec:
  secretName: {{ include "sampan.registry.tlsSecret" . }}
  {{ regexMatch "^[0-9.]+$" .Values.expose.host | ternary "ipAddresses" "dnsNames" }}: [{{ quote .Values.expose.host }}]
  issuerRef:
    name: {{ quote $certManager.issuer }}
    kind: {{ quote $certManager.kind }}
    group: {{ quote $certManager.group }}
{{- end }}
