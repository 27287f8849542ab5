{{/* Refuses values that would lose data, or that would be ignored. */}}
{{- define "sampan.registry.check" -}}
{{- $registry := .Values.registry }}
{{- $store := .Values.store }}
{{- $s3 := .Values.blobs.s3 }}
{{- $expose := .Values.expose }}

{{- if gt (int $registry.replicas) 1 }}
  {{- if eq $store.type "embedded" }}
    {{- fail "registry.replicas is above 1, but pods cannot share the embedded store: set store.type to kv or external" }}
  {{- else if eq .Values.blobs.type "filesystem" }}
    {{- fail "registry.replicas is above 1, but pods cannot share blobs on a volume: set blobs.type to s3 or azure" }}
  {{- end }}
{{- end }}
{{- if and $registry.persistence.existingClaim (not (include "sampan.registry.hasVolume" .)) }}
  {{- fail "registry.persistence.existingClaim has no effect when metadata and blobs are stored elsewhere: unset it" }}
{{- end }}
{{- if and $registry.adminPassword $registry.existingSecret }}
  {{- fail "registry.adminPassword and registry.existingSecret are both set: set only one" }}
{{- end }}

{{- if and (eq $store.type "kv") (not .Values.kv.enabled) }}
  {{- fail "store.type is kv, but the store is not installed: set kv.enabled to true" }}
{{- else if and (eq $store.type "external") (not $store.external.url) }}
  {{- fail "store.type is external: set store.external.url to postgres://USER@HOST/DATABASE or tikv://HOST:PORT" }}
{{- else if and (ne $store.type "external") (or $store.external.url $store.external.caSecret $store.external.existingSecret) }}
  {{- fail "store.external has no effect: set store.type to external" }}
{{- else if and $store.external.clientSecret (not $store.external.caSecret) }}
  {{- fail "store.external.clientSecret needs the server's CA: set store.external.caSecret" }}
{{- else if regexMatch "^[a-z]+://[^@]*:.*@|[?&]password=" (toString $store.external.url) }}
  {{- fail "store.external.url contains a password, which the pod's manifest would show: use store.external.existingSecret" }}
{{- else if and $store.external.existingSecret (hasPrefix "tikv:" (toString $store.external.url)) }}
  {{- fail "store.external.existingSecret has no effect on TiKV: unset it" }}
{{- end }}

{{- if and (eq .Values.blobs.type "s3") (not $s3.bucket) }}
  {{- fail "blobs.type is s3: set blobs.s3.bucket" }}
{{- else if and (ne .Values.blobs.type "s3") $s3.bucket }}
  {{- fail "blobs.s3.bucket has no effect: set blobs.type to s3" }}
{{- else if and (ne .Values.blobs.type "s3") $s3.diskCache }}
  {{- fail "blobs.s3.diskCache has no effect: set blobs.type to s3" }}
{{- else if and (ne .Values.blobs.type "s3") (or $s3.encryption $s3.kmsKeyId) }}
  {{- fail "blobs.s3.encryption and blobs.s3.kmsKeyId have no effect: set blobs.type to s3" }}
{{- else if ne (empty $s3.accessKey) (empty $s3.secretKey) }}
  {{- fail "S3 needs both keys: set blobs.s3.accessKey and blobs.s3.secretKey" }}
{{- else if and $s3.accessKey $s3.existingSecret }}
  {{- fail "blobs.s3.accessKey and blobs.s3.existingSecret are both set: set only one" }}
{{- end }}
{{- include "sampan.azure.check" . }}
{{- include "sampan.backup.check" . }}
{{- range $name, $bucket := dict "blobs.s3" $s3 "backup.s3" .Values.backup.s3 }}
  {{- if and $bucket.kmsKeyId (has (toString $bucket.encryption) (list "sse-s3" "AES256")) }}
    {{- fail (printf "%s.kmsKeyId is set: set %s.encryption to sse-kms" $name $name) }}
  {{- end }}
{{- end }}

{{- if and (not $expose.host) (or (include "sampan.registry.isProxied" .) $expose.tls.certManager.issuer) }}
  {{- fail "an Ingress, a route or a cert-manager certificate needs a host name: set expose.host" }}
{{- else if and $expose.tls.existingSecret $expose.tls.certManager.issuer }}
  {{- fail "expose.tls.existingSecret and expose.tls.certManager.issuer are both set: set only one" }}
{{- else if and (eq $expose.type "route") (not $expose.route.parentRefs) }}
  {{- fail "expose.type is route: name a Gateway in expose.route.parentRefs" }}
{{- else if and (eq $expose.type "route") (include "sampan.registry.tlsSecret" .) }}
  {{- fail "expose.tls has no effect on a route: unset it, and give the certificate to the Gateway's listener" }}
{{- else if and $expose.proxyNamespace (not (include "sampan.registry.isProxied" .)) }}
  {{- fail "expose.proxyNamespace would block all clients: set expose.type to ingress or route" }}
{{- else if and (include "sampan.registry.isProxied" .) (not $expose.proxyNamespace) (not $registry.trustedProxies) }}
  {{- /* To trust no proxy instead would let one client use up everyone's limit on wrong passwords. */}}
  {{- fail "the registry cannot tell your Ingress controller or Gateway from other pods: set expose.proxyNamespace to the namespace of its pods. If it is on the host's network or outside the cluster, set registry.trustedProxies to its addresses" }}
{{- else if and $expose.service.nodePort (not (has $expose.type (list "nodePort" "loadBalancer"))) }}
  {{- fail "expose.service.nodePort has no effect: set expose.type to nodePort" }}
{{- end }}

{{- /* Overriding these would bypass the checks above, or put a secret into the pod's manifest. */}}
{{- $managed := concat (include "sampan.registry.settings" . | fromYaml | keys) (list "adminPassword" "reporterToken" "storePassword" "s3AccessKey" "s3SecretKey" "backupPassphrase" "backupS3AccessKey" "backupS3SecretKey" "azureKey" "azureSas" "backupAzureKey" "backupAzureSas") }}
{{- range $name := $managed }}
  {{- if hasKey ($registry.settings | default dict) $name }}
    {{- fail (printf "registry.settings.%s is set by the chart: use the value for it in the chart's README" $name) }}
  {{- end }}
{{- end }}
{{- range $registry.extraEnv }}
  {{- if has .name (list "SAMPAN_DATA" "SAMPAN_STORE" "SAMPAN_BLOBS") }}
    {{- fail (printf "registry.extraEnv sets %s, which the chart sets: use store.type, blobs.type or registry.persistence" .name) }}
  {{- end }}
{{- end }}

{{- /* A registry that never became ready has no data, so a mistyped bucket can be corrected. */}}
{{- $name := include "sampan.name" (list . "registry") }}
{{- $running := lookup "apps/v1" "Deployment" .Release.Namespace $name }}
{{- $before := dig "metadata" "annotations" "sampan/storage" "" $running }}
{{- $after := include "sampan.registry.storage" . }}
{{- if and $before (ne $before $after) (dig "status" "readyReplicas" 0 $running) }}
  {{- fail (printf "the registry runs with %s, and an upgrade to %s would not move its data: restore a backup into the new storage and install a second release on it. If you moved the data yourself, first run: kubectl -n %s annotate deployment %s sampan/storage-" $before $after .Release.Namespace $name) }}
{{- end }}
{{- end }}
