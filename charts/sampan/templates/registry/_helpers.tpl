{{/* The templates that answer a question return "true" or nothing. */}}

{{/* Whether a pod's data directory holds metadata or blobs, and so needs a volume. */}}
{{- define "sampan.registry.hasVolume" -}}
{{- if or (eq .Values.store.type "embedded") (eq .Values.blobs.type "filesystem") }}true{{ end }}
{{- end }}

{{- define "sampan.registry.isProxied" -}}
{{- if has .Values.expose.type (list "ingress" "route") }}true{{ end }}
{{- end }}

{{/* The Secret with the certificate for expose.host, or nothing. */}}
{{- define "sampan.registry.tlsSecret" -}}
{{- if .Values.expose.tls.certManager.issuer }}{{ include "sampan.name" (list . "registry-tls") }}
{{- else }}{{ .Values.expose.tls.existingSecret }}
{{- end }}
{{- end }}

{{/* The scheme of the pods and the Service. */}}
{{- define "sampan.registry.scheme" -}}
{{- if and (include "sampan.registry.tlsSecret" .) (not (include "sampan.registry.isProxied" .)) }}https{{ else }}http{{ end }}
{{- end }}

{{- define "sampan.registry.port" -}}
{{- .Values.expose.service.port | default (eq (include "sampan.registry.scheme" .) "https" | ternary 443 80) | int }}
{{- end }}

{{/* (list SCHEME HOST PORT): a URL, without the port if it is the scheme's default. */}}
{{- define "sampan.url" -}}
{{- $port := toString (last .) -}}
{{ first . }}://{{ index . 1 }}{{ if ne $port (eq (first .) "https" | ternary "443" "80") }}:{{ $port }}{{ end }}
{{- end }}

{{/* The URL inside the cluster. */}}
{{- define "sampan.registry.serviceUrl" -}}
{{- $host := printf "%s.%s.svc" (include "sampan.name" (list . "registry")) .Release.Namespace -}}
{{- include "sampan.url" (list (include "sampan.registry.scheme" .) $host (include "sampan.registry.port" .)) }}
{{- end }}

{{/*
The `externalUrl` setting, or nothing if each request tells the URL. An Ingress without a certificate
may still be behind a load balancer with one, so only its headers know the scheme.
*/}}
{{- define "sampan.registry.externalUrl" -}}
{{- $expose := .Values.expose -}}
{{- if .Values.registry.externalUrl }}{{ trimSuffix "/" .Values.registry.externalUrl }}
{{- else if or (eq $expose.type "route") (and (eq $expose.type "ingress") (include "sampan.registry.tlsSecret" .)) }}https://{{ $expose.host }}
{{- end }}
{{- end }}

{{/* The URL outside the cluster, or nothing if the values do not tell it. */}}
{{- define "sampan.registry.url" -}}
{{- $expose := .Values.expose -}}
{{- $port := eq $expose.type "nodePort" | ternary $expose.service.nodePort (include "sampan.registry.port" .) -}}
{{- if include "sampan.registry.externalUrl" . }}{{ include "sampan.registry.externalUrl" . }}
{{- else if eq $expose.type "ingress" }}http://{{ $expose.host }}
{{- else if and $expose.host $port }}{{ include "sampan.url" (list (include "sampan.registry.scheme" .) $expose.host (int $port)) }}
{{- end }}
{{- end }}

{{/* The `blobs` setting. */}}
{{- define "sampan.registry.blobs" -}}
{{- if eq .Values.blobs.type "s3" }}s3://{{ include "sampan.text" .Values.blobs.s3.bucket }}
{{- with include "sampan.text" .Values.blobs.s3.prefix | trimAll "/" }}/{{ . }}{{ end }}
{{- else if eq .Values.blobs.type "azure" }}{{ include "sampan.azure.location" (.Values.blobs.azure | default dict) }}
{{- else }}filesystem
{{- end }}
{{- end }}

{{/* The size of the disk cache of blobs, or nothing. */}}
{{- define "sampan.registry.diskCache" -}}
{{- .Values.blobs.s3.diskCache | default (.Values.blobs.azure).diskCache | default "" }}
{{- end }}

{{/* Where the data is. An upgrade must not change this. */}}
{{- define "sampan.registry.storage" -}}
store={{ .Values.store.type }} blobs={{ include "sampan.registry.blobs" . }}
{{- end }}

{{/* The generated Secret with which the release's reporter logs in, or nothing. */}}
{{- define "sampan.registry.reporterSecret" -}}
{{- $reporter := .Values.reporter | default dict }}
{{- if and $reporter.enabled (not $reporter.loginSecret) }}{{ include "sampan.name" (list . "reporter") }}{{ end }}
{{- end }}

{{/* The Secrets to mount, as YAML: for each directory in /etc/sampan, the key of each file. */}}
{{- define "sampan.registry.secrets" -}}
{{- $registry := .Values.registry -}}
{{- $s3 := .Values.blobs.s3 -}}
{{- $store := .Values.store.external -}}
{{- if eq .Values.store.type "kv" }}
  {{- $secret := include "sampan.kv.clientSecret" . }}
  {{- $store = dict "caSecret" $secret "clientSecret" $secret }}
{{- end -}}
admin:
  name: {{ $registry.existingSecret | default (include "sampan.name" (list . "registry")) | quote }}
  files: {password: {{ $registry.existingSecret | empty | ternary "admin-password" $registry.existingSecretKey | quote }}}
{{- if and (eq .Values.blobs.type "s3") (or $s3.accessKey $s3.existingSecret) }}
s3:
  name: {{ $s3.existingSecret | default (include "sampan.name" (list . "s3")) | quote }}
  files: {access-key: {{ quote $s3.existingSecretAccessKey }}, secret-key: {{ quote $s3.existingSecretSecretKey }}}
{{- end }}
{{- with (.Values.masterKey).existingSecret }}
master-key:
  name: {{ quote . }}
  files: {keys: {{ $.Values.masterKey.existingSecretKey | default "master-key" | quote }}}
{{- end }}
{{- include "sampan.azure.secrets" . }}
{{- include "sampan.backup.secrets" . }}
{{- with include "sampan.p2p.preheatSecret" . }}
preheat-token:
  name: {{ quote . }}
  files: {token: token}
{{- end }}
{{- with include "sampan.p2p.controlSecret" . }}
control-token:
  name: {{ quote . }}
  files: {token: token}
{{- end }}
{{- with include "sampan.registry.reporterSecret" . }}
reporter-token:
  name: {{ quote . }}
  files: {token: token}
{{- end }}
{{- if eq (include "sampan.registry.scheme" .) "https" }}
tls:
  name: {{ include "sampan.registry.tlsSecret" . | quote }}
  files: {tls.crt: tls.crt, tls.key: tls.key}
{{- end }}
{{- with $store.existingSecret }}
store-password:
  name: {{ quote . }}
  files: {password: {{ quote $store.existingSecretKey }}}
{{- end }}
{{- with $store.caSecret }}
store-ca:
  name: {{ quote . }}
  files: {ca.crt: ca.crt}
{{- end }}
{{- with $store.clientSecret }}
store-client:
  name: {{ quote . }}
  files: {tls.crt: tls.crt, tls.key: tls.key}
{{- end }}
{{- end }}

{{/* The settings that the chart makes, as YAML. */}}
{{- define "sampan.registry.settings" -}}
{{- $registry := .Values.registry -}}
{{- $private := list "10.0.0.0/8" "172.16.0.0/12" "192.168.0.0/16" "100.64.0.0/10" "127.0.0.0/8" "fc00::/7" -}}
{{- $secrets := include "sampan.registry.secrets" . | fromYaml -}}
{{- /* Sampan creates the subdirectory with mode 0700, apart from the volume's lost+found. */ -}}
data: /var/lib/sampan/data
{{- /* A snapshot of the volume or the database in another namespace or release is noticed by this name. */}}
{{- if not (hasKey ($registry.settings | default dict) "deploymentName") }}
deploymentName: {{ printf "%s/%s" .Release.Namespace (include "sampan.fullname" .) | quote }}
{{- end }}
listen: ":8080"
adminListen: ":8081"
insecureListen: true
logLevel: {{ .Values.logLevel }}
drainTimeout: {{ int $registry.drainSeconds }}s
externalUrl: {{ include "sampan.registry.externalUrl" . | quote }}
trustedProxies: {{ $registry.trustedProxies | default (empty .Values.expose.proxyNamespace | ternary "none" $private) | toJson }}
{{- /* A pod that goes through the proxy has a private address too, and must not pass for a second proxy. */}}
{{- if and .Values.expose.proxyNamespace (not $registry.trustedProxies) (not ($registry.settings).proxyHops) }}
proxyHops: 1
{{- end }}
{{- with $registry.webhookAllow }}
webhookAllow: {{ toJson . }}
{{- end }}
adminPasswordFile: /etc/sampan/admin/password
{{- if hasKey $secrets "tls" }}
tlsCertificate: /etc/sampan/tls/tls.crt
tlsKey: /etc/sampan/tls/tls.key
{{- end }}
{{- if eq .Values.store.type "kv" }}
store: {{ include "sampan.kv.endpoints" . | printf "tikv://%s" | quote }}
{{- else if eq .Values.store.type "external" }}
store: {{ quote .Values.store.external.url }}
{{- else }}
store: embedded
{{- end }}
{{- if ne .Values.store.type "embedded" }}
storeWait: 9m
{{- end }}
{{- if hasKey $secrets "store-password" }}
storePasswordFile: /etc/sampan/store-password/password
{{- end }}
{{- if hasKey $secrets "store-ca" }}
storeCa: /etc/sampan/store-ca/ca.crt
{{- end }}
{{- if hasKey $secrets "store-client" }}
storeCertificate: /etc/sampan/store-client/tls.crt
storeKey: /etc/sampan/store-client/tls.key
{{- end }}
blobs: {{ include "sampan.registry.blobs" . | quote }}
{{- if eq .Values.blobs.type "s3" }}
s3Region: {{ quote .Values.blobs.s3.region }}
s3Endpoint: {{ quote .Values.blobs.s3.endpoint }}
s3Encryption: {{ quote .Values.blobs.s3.encryption }}
s3KmsKeyId: {{ quote .Values.blobs.s3.kmsKeyId }}
{{- end }}
{{- with include "sampan.registry.diskCache" . }}
s3CacheDisk: {{ quote . }}
s3CacheDirectory: /var/cache/sampan
{{- end }}
{{- include "sampan.azure.settings" . }}
{{- if hasKey $secrets "s3" }}
s3AccessKeyFile: /etc/sampan/s3/access-key
s3SecretKeyFile: /etc/sampan/s3/secret-key
{{- end }}
{{- if hasKey $secrets "preheat-token" }}
preheatTokenFile: /etc/sampan/preheat-token/token
controlTokenFile: /etc/sampan/control-token/token
supernodeUrls:
  {{- range include "sampan.p2p.supernodes" . | splitList "," }}
  - http://{{ trimSuffix ":8002" . }}:8003
  {{- end }}
{{- end }}
{{- if hasKey $secrets "reporter-token" }}
reporterTokenFile: /etc/sampan/reporter-token/token
{{- end }}
{{- if hasKey $secrets "master-key" }}
masterKeyFile: /etc/sampan/master-key/keys
{{- end }}
{{- include "sampan.backup.settings" . }}
{{- end }}
