{{- $metrics := .Values.metrics }}
{{- $labels := include "sampan.labels" (list . "monitoring") }}
{{- if $metrics.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "sampan.fullname" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- merge (fromYaml $labels) ($metrics.serviceMonitor.labels | default dict) | include "sampan.stringMap" | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "sampan.releaseLabels" . | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ quote $metrics.serviceMonitor.interval }}
    {{- range $i := until (include "sampan.kv.furtherStores" (list . "store") | int) }}
    - port: metrics-{{ add $i 2 }}
      interval: {{ quote $metrics.serviceMonitor.interval }}
    {{- end }}
{{- end }}
{{- if $metrics.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "sampan.fullname" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- merge (fromYaml $labels) ($metrics.prometheusRule.labels | default dict) | include "sampan.stringMap" | nindent 4 }}
spec: {{- .Files.Get "monitoring/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if $metrics.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "sampan.name" (list . "dashboard") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- merge (fromYaml $labels) ($metrics.dashboard.labels | default dict) | include "sampan.stringMap" | nindent 4 }}
data:
  sampan.json: {{ .Files.Get "monitoring/dashboard.json" | quote }}
{{- end }}
