{{/* Azure Blob Storage. The `azure` values are missing after an upgrade with --reuse-values. */}}

{{/* The values of each container in use, as YAML, by the name of its parent value. */}}
{{- define "sampan.azure.used" -}}
{{- if eq .Values.blobs.type "azure" }}
blobs: {{ .Values.blobs.azure | default dict | toJson }}
{{- end }}
{{- if and .Values.backup.enabled (.Values.backup.azure).container }}
backup: {{ toJson .Values.backup.azure }}
{{- end }}
{{- end }}

{{/* Takes the values of a container. */}}
{{- define "sampan.azure.location" -}}
azure://{{ .container }}@{{ .account }}
{{- with .prefix | default "" | include "sampan.text" | trimAll "/" }}/{{ . }}{{ end }}
{{- end }}

{{/* Whether a container has no Secret, so that the pod needs workload identity. */}}
{{- define "sampan.azure.needsIdentity" -}}
{{- range include "sampan.azure.used" . | fromYaml }}{{ if not .existingSecret }}true{{ end }}{{ end }}
{{- end }}

{{- define "sampan.azure.check" -}}
{{- $account := .Values.registry.serviceAccount }}
{{- $hasIdentity := or $account.azureClientId $account.existingName (hasKey ($account.annotations | default dict) "azure.workload.identity/client-id") }}
{{- range $parent, $azure := include "sampan.azure.used" . | fromYaml }}
  {{- if not (and $azure.account $azure.container) }}
    {{- fail (printf "Azure needs both names: set %s.azure.account and %s.azure.container" $parent $parent) }}
  {{- else if not (or $azure.existingSecret $hasIdentity) }}
    {{- fail (printf "Azure needs credentials: set %s.azure.existingSecret, or registry.serviceAccount.azureClientId for workload identity" $parent) }}
  {{- end }}
{{- end }}
{{- if and (ne .Values.blobs.type "azure") (or (.Values.blobs.azure).container (.Values.blobs.azure).diskCache) }}
  {{- fail "blobs.azure has no effect: set blobs.type to azure" }}
{{- else if and $account.azureClientId $account.existingName }}
  {{- fail "registry.serviceAccount.azureClientId has no effect on an existing ServiceAccount: annotate that with azure.workload.identity/client-id" }}
{{- else if and $account.azureClientId (not (include "sampan.azure.needsIdentity" .)) }}
  {{- fail "registry.serviceAccount.azureClientId has no effect without an Azure container that has no existingSecret: unset it" }}
{{- end }}
{{- end }}

{{/* Entries for "sampan.registry.secrets". */}}
{{- define "sampan.azure.secrets" -}}
{{- range $parent, $azure := include "sampan.azure.used" . | fromYaml }}
{{- with $azure.existingSecret }}
{{ $parent }}-azure:
  name: {{ quote . }}
  files: {secret: {{ $azure.existingSecretKey | default "account-key" | quote }}}
{{- end }}
{{- end }}
{{- end }}

{{/* Entries for "sampan.registry.settings". */}}
{{- define "sampan.azure.settings" -}}
{{- range $parent, $azure := include "sampan.azure.used" . | fromYaml }}
{{- $group := eq $parent "blobs" | ternary "azure" "backupAzure" }}
{{ $group }}Endpoint: {{ $azure.endpoint | default "" | quote }}
{{- if $azure.existingSecret }}
{{ $group }}{{ $azure.existingSecretType | default "key" | title }}File: /etc/sampan/{{ $parent }}-azure/secret
{{- end }}
{{- end }}
{{- end }}
