{{- if and .Values.registry.enabled (eq .Values.expose.type "ingress") }}
{{- $expose := .Values.expose }}
{{- /* ingress-nginx would otherwise refuse layers over 1 MiB, and write the others to its disk. */}}
{{- $annotations := dict }}
{{- range $key, $value := dict "proxy-body-size" "0" "proxy-request-buffering" "off" "proxy-read-timeout" "900" "proxy-send-timeout" "75" }}
  {{- $_ := set $annotations (print "nginx.ingress.kubernetes.io/" $key) $value }}
{{- end }}
{{- range $key, $value := $expose.ingress.annotations }}{{ $_ := set $annotations $key $value }}{{ end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "sampan.name" (list . "registry") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
  annotations: {{- include "sampan.stringMap" $annotations | nindent 4 }}
spec:
  {{- with $expose.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with include "sampan.registry.tlsSecret" . }}
  tls:
    - hosts: [{{ quote $expose.host }}]
      secretName: {{ quote . }}
  {{- end }}
  rules:
    - host: {{ quote $expose.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ include "sampan.name" (list . "registry") }}
                port: {number: {{ include "sampan.registry.port" . }}}
{{- end }}
