{{- $registry := .Values.registry }}
{{- $s3 := .Values.blobs.s3 }}
{{- if and $registry.enabled (not $registry.existingSecret) }}
{{- $stored := include "sampan.storedSecret" (list . (include "sampan.name" (list . "registry")) "admin-password") }}
{{- $given := include "sampan.text" $registry.adminPassword | b64enc }}
{{- if and $given $stored (ne $given $stored) }}
  {{- fail (printf "registry.adminPassword differs from the first password, and cannot change it: unset it, and change the password in the portal. If the registry has no data yet, first run: kubectl -n %s delete secret %s" .Release.Namespace (include "sampan.name" (list . "registry"))) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "sampan.name" (list . "registry") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
  annotations:
    # The data outlives the release, so the password that opens it must too.
    helm.sh/resource-policy: keep
data:
  admin-password: {{ $given | default $stored | default (randAlphaNum 24 | b64enc) | quote }}
{{- end }}
{{- if and $registry.enabled (eq .Values.blobs.type "s3") $s3.accessKey }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "sampan.name" (list . "s3") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
data:
  {{ quote $s3.existingSecretAccessKey }}: {{ include "sampan.text" $s3.accessKey | b64enc | quote }}
  {{ quote $s3.existingSecretSecretKey }}: {{ include "sampan.text" $s3.secretKey | b64enc | quote }}
{{- end }}
