{{- if .Values.kv.enabled }}
{{- $pd := list . "pd" }}
{{- $before := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "sampan.name" $pd) | dig "spec" "replicas" 0 | int }}
{{- /* New members that outnumber the old ones could form a cluster of their own. */}}
{{- if and (eq $before 1) (gt (int .Values.kv.pd.replicas) 3) }}
  {{- fail "kv.pd.replicas cannot go from 1 to 5 at once: upgrade to 3 first" }}
{{- end }}
{{- include "sampan.kv.serviceAndBudget" $pd }}
---
{{ include "sampan.kv.statefulSet" $pd }}
      containers:
        - name: pd
          args: [serve, pd, --name=$(POD_NAME)]
          {{- $settings := dict "pdListen" ":2379" "initialCluster" (include "sampan.kv.members" .) "replicas" .Values.kv.regionReplicas }}
          {{- include "sampan.kv.container" (append $pd $settings) | nindent 10 }}
      volumes: {{- include "sampan.kv.volumes" . | nindent 8 }}
{{- end }}
