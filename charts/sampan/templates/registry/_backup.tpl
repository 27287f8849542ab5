{{/* The `backupTo` setting. */}}
{{- define "sampan.backup.destination" -}}
{{- if (.Values.backup.azure).container }}{{ include "sampan.azure.location" .Values.backup.azure }}
{{- else }}s3://{{ include "sampan.text" .Values.backup.s3.bucket }}
{{- with include "sampan.text" .Values.backup.s3.prefix | trimAll "/" }}/{{ . }}{{ end }}
{{- end }}
{{- end }}

{{- define "sampan.backup.check" -}}
{{- $backup := .Values.backup }}
{{- $to := printf "%s/" (include "sampan.backup.destination" .) }}
{{- $blobs := printf "%s/" (include "sampan.registry.blobs" .) }}
{{- $overlaps := or (hasPrefix $to $blobs) (hasPrefix $blobs $to) }}
{{- if ($backup.azure).container }}
  {{- if not $backup.enabled }}
    {{- fail "backup.azure.container has no effect: set backup.enabled to true" }}
  {{- else if or $backup.s3.bucket $backup.s3.existingSecret }}
    {{- fail "backup.azure and backup.s3 are both set: set only one" }}
  {{- else if $overlaps }}
    {{- fail (printf "the backup destination %s overlaps the blobs in %s: change backup.azure.container or backup.azure.prefix" $to $blobs) }}
  {{- end }}
{{- else if and $backup.enabled (not $backup.s3.bucket) }}
  {{- fail "backup.enabled is true: set backup.s3.bucket or backup.azure.container" }}
{{- else if and $backup.s3.bucket (not $backup.enabled) }}
  {{- fail "backup.s3.bucket has no effect: set backup.enabled to true" }}
{{- else if and $backup.enabled (eq $backup.s3.endpoint .Values.blobs.s3.endpoint) $overlaps }}
  {{- fail (printf "the backup destination %s overlaps the blobs in %s: change backup.s3.bucket or backup.s3.prefix" $to $blobs) }}
{{- end }}
{{- end }}

{{/* Entries for "sampan.registry.secrets". */}}
{{- define "sampan.backup.secrets" -}}
{{- $backup := .Values.backup }}
{{- if and $backup.enabled $backup.passphrase.existingSecret }}
backup-passphrase:
  name: {{ quote $backup.passphrase.existingSecret }}
  files: {passphrase: {{ quote $backup.passphrase.existingSecretKey }}}
{{- end }}
{{- if and $backup.enabled $backup.s3.existingSecret }}
backup-s3:
  name: {{ quote $backup.s3.existingSecret }}
  files: {access-key: {{ quote $backup.s3.existingSecretAccessKey }}, secret-key: {{ quote $backup.s3.existingSecretSecretKey }}}
{{- end }}
{{- end }}

{{/* Entries for "sampan.registry.settings". */}}
{{- define "sampan.backup.settings" -}}
{{- $backup := .Values.backup }}
{{- if $backup.enabled }}
backupTo: {{ include "sampan.backup.destination" . | quote }}
backupSchedule: {{ quote $backup.schedule }}
backupKeep: {{ int $backup.keep | default "" | quote }}
backupS3Region: {{ quote $backup.s3.region }}
backupS3Endpoint: {{ quote $backup.s3.endpoint }}
backupS3Encryption: {{ quote $backup.s3.encryption }}
backupS3KmsKeyId: {{ quote $backup.s3.kmsKeyId }}
{{- if $backup.passphrase.existingSecret }}
backupPassphraseFile: /etc/sampan/backup-passphrase/passphrase
{{- end }}
{{- if $backup.s3.existingSecret }}
backupS3AccessKeyFile: /etc/sampan/backup-s3/access-key
backupS3SecretKeyFile: /etc/sampan/backup-s3/secret-key
{{- end }}
{{- end }}
{{- end }}
