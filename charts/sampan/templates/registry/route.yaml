{{- if and .Values.registry.enabled (eq .Values.expose.type "route") }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ include "sampan.name" (list . "registry") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
  annotations: {{- include "sampan.stringMap" .Values.expose.route.annotations | nindent 4 }}
spec:
  parentRefs: {{- toYaml .Values.expose.route.parentRefs | nindent 4 }}
  hostnames: [{{ quote .Values.expose.host }}]
  rules:
    - backendRefs:
        - name: {{ include "sampan.name" (list . "registry") }}
          port: {{ include "sampan.registry.port" . }}
      # No deadline, because a layer can take any time. The registry closes stalled connections.
      timeouts: {request: 0s}
{{- end }}
