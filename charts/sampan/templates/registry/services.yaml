{{- if .Values.registry.enabled }}
{{- $service := .Values.expose.service }}
{{- $type := get (dict "nodePort" "NodePort" "loadBalancer" "LoadBalancer") .Values.expose.type | default "ClusterIP" }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sampan.name" (list . "registry") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
  annotations: {{- include "sampan.stringMap" $service.annotations | nindent 4 }}
spec:
  type: {{ $type }}
  {{- if ne $type "ClusterIP" }}
  externalTrafficPolicy: {{ $service.externalTrafficPolicy }}
  {{- end }}
  {{- if eq $type "LoadBalancer" }}
  {{- with $service.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector: {{- include "sampan.selectorLabels" (list . "registry") | nindent 4 }}
  ports:
    - name: {{ include "sampan.registry.scheme" . }}
      port: {{ include "sampan.registry.port" . }}
      targetPort: registry
      {{- with $service.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
---
# The admin port has no login, so it is not part of the Service that may be exposed.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sampan.name" (list . "registry-metrics") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "sampan.selectorLabels" (list . "registry") | nindent 4 }}
  ports:
    - {name: metrics, port: 8081, targetPort: metrics}
{{- end }}
