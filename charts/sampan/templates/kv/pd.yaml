{{- if .Values.kv.enabled }}
{{- $pd := list . "pd" }}
{{- include "sampan.kv.serviceAndBudget" $pd }}
---
{{ include "sampan.kv.statefulSet" $pd }}
      containers:
        - name: pd
          args: [serve, pd, --name=$(POD_NAME)]
          {{- $settings := dict "pdListen" ":2379" "pdStatusListen" ":20180" "initialCluster" (include "sampan.kv.members" .) "replicas" .Values.kv.regionReplicas }}
          {{- include "sampan.kv.container" (append $pd $settings) | nindent 10 }}
      volumes: {{- include "sampan.kv.volumes" . | nindent 8 }}
{{- end }}
