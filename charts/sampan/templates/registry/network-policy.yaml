{{- if and .Values.registry.enabled .Values.expose.proxyNamespace }}
# A proxy's pods share their network with all others, so trustedProxies cannot tell them apart.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "sampan.name" (list . "registry") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "sampan.selectorLabels" (list . "registry") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8080}]
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ quote .Values.expose.proxyNamespace }}
        - podSelector:
            matchLabels: {{- include "sampan.releaseLabels" . | nindent 14 }}
    - ports: [{port: 8081}]
{{- end }}
