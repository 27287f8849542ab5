{{- /*
The Secrets that the user does not provide. `helm template` and Argo CD cannot look up what the cluster has,
so nothing random is rendered: a Job creates what is missing, outside the release's manifest.
*/}}
{{- $values := .Values }}
{{- $wanted := list }}
{{- if and $values.registry.enabled (not $values.registry.existingSecret) }}
  {{- $wanted = append $wanted (dict "flag" "admin" "name" (include "sampan.name" (list . "registry")) "component" "registry" "part" $values.registry) }}
{{- end }}
{{- if and $values.kv.enabled $values.kv.tls.enabled (not $values.kv.tls.existingSecret) }}
  {{- $wanted = append $wanted (dict "flag" "store-tls" "name" (include "sampan.kv.clientSecret" .) "component" "store" "part" $values.kv.pd) }}
{{- end }}
{{- if and $values.p2p.enabled (not $values.p2p.existingSecret) }}
  {{- $wanted = append $wanted (dict "flag" "p2p-keys" "name" (include "sampan.p2p.secret" .) "component" "supernode" "part" $values.p2p.supernode) }}
{{- end }}
{{- if and (include "sampan.p2p.preheatSecret" .) (not $values.p2p.preheatSecret) }}
  {{- $wanted = append $wanted (dict "flag" "preheat" "name" (include "sampan.p2p.preheatSecret" .) "component" "supernode" "part" $values.p2p.supernode) }}
{{- end }}
{{- $control := include "sampan.p2p.controlSecret" . }}
{{- if and $control (not $values.p2p.controlSecret) }}
  {{- $wanted = append $wanted (dict "flag" "control" "name" $control "component" "supernode" "part" $values.p2p.supernode) }}
{{- end }}
{{- with include "sampan.registry.reporterSecret" . }}
  {{- $wanted = append $wanted (dict "flag" "reporter" "name" . "component" "reporter" "part" $values.registry) }}
{{- end }}

{{- $forJob := list }}
{{- range $secret := $wanted }}
{{- $live := lookup "v1" "Secret" $.Release.Namespace $secret.name }}
{{- $annotations := dig "metadata" "annotations" dict $live }}
{{- /*
A Secret that is in the Helm release stays in it, with its data. Otherwise Helm would delete or empty it, and
could not roll back to a revision that has it.
*/}}
{{- $isInRelease := eq (get $annotations "meta.helm.sh/release-name") $.Release.Name }}
{{- $data := $isInRelease | ternary $live.data dict }}
{{- $isAdmin := eq $secret.flag "admin" }}
{{- $given := include "sampan.text" $values.registry.adminPassword | b64enc }}
{{- if and $isAdmin $given }}
  {{- $stored := dig "data" "admin-password" "" $live }}
  {{- if not $stored }}
    {{- $data = dict "admin-password" $given }}
  {{- else if ne $given $stored }}
    {{- fail (printf "registry.adminPassword differs from the first password, and cannot change it: unset it, and change the password in the portal. If the registry has no data yet, first run: kubectl -n %s delete secret %s" $.Release.Namespace $secret.name) }}
  {{- end }}
{{- end }}
{{- if $data }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret.name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "sampan.labels" (list $ $secret.component) | nindent 4 }}
  {{- if $isAdmin }}
  annotations:
    # The data outlives the release, so the password that opens it must too.
    helm.sh/resource-policy: keep
  {{- end }}
type: {{ $live.type | default "Opaque" }}
data: {{- toYaml $data | nindent 2 }}
{{- else if not (and $live.data (eq (get $annotations "helm.sh/resource-policy") "keep")) }}
  {{- $forJob = append $forJob $secret }}
{{- end }}
{{- end }}
{{- if $forJob }}
{{ include "sampan.secrets.job" (list . $forJob) }}
{{- end }}
