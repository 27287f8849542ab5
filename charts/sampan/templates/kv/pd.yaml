{{- if .Values.kv.enabled }}
{{- $pd := list . "pd" }}
{{- $name := include "sampan.name" $pd }}
{{- /* Four members without data could form a cluster of their own. Claims outlive a release. */}}
{{- if gt (int .Values.kv.pd.replicas) 3 }}
  {{- $hasFirst := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
  {{- $hasLast := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-4" $name) }}
  {{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $hadFive := empty $running | ternary $hasLast (eq (dig "spec" "replicas" 0 $running | int) 5) }}
  {{- if and $hasFirst (not $hadFive) (lt (dig "status" "readyReplicas" 0 $running | int) 3) }}
    {{- fail "kv.pd.replicas cannot be raised to 5 yet: set it to 3, and wait until all three members are ready" }}
  {{- end }}
{{- end }}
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
