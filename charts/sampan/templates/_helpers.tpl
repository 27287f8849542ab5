{{/*
Templates shared by all parts. Those that take a list begin with the root context, and COMPONENT is
registry, pd, store, supernode, agent or reporter.
*/}}

{{/* The prefix of all names. It leaves room for a suffix and a StatefulSet's revision hash. */}}
{{- define "sampan.fullname" -}}
{{- $name := .Values.nameOverride | default .Chart.Name -}}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) -}}
{{- $full = .Values.fullnameOverride | default $full | replace "." "-" -}}
{{- if regexMatch "^[0-9]" $full }}{{ $full = printf "sampan-%s" $full }}{{ end -}}
{{- if gt (len $full) 40 }}{{ $full = printf "%s-%s" (trunc 33 $full) (sha256sum $full | trunc 6) }}{{ end -}}
{{- $full -}}
{{- end }}

{{/* (list $ SUFFIX): the name of a resource. */}}
{{- define "sampan.name" -}}
{{ include "sampan.fullname" (first .) }}-{{ last . }}
{{- end }}

{{/* The labels that select everything in this release. */}}
{{- define "sampan.releaseLabels" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default .Chart.Name | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* (list $ COMPONENT): labels that never change, for selectors and volume claim templates. */}}
{{- define "sampan.selectorLabels" -}}
{{ include "sampan.releaseLabels" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* (list $ COMPONENT) */}}
{{- define "sampan.labels" -}}
{{- $ := first . -}}
{{ include "sampan.selectorLabels" . }}
app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ $.Release.Service }}
helm.sh/chart: {{ printf "%s-%s" $.Chart.Name $.Chart.Version | replace "+" "_" | quote }}
{{- end }}

{{/*
Any value as a setting's text, unquoted. Helm reads numbers as floats, which print as 1.2e+07, and
`off` as false; Sampan reads `on` and `off` for booleans too.
*/}}
{{- define "sampan.text" -}}
{{- if kindIs "bool" . }}{{ ternary "on" "off" . }}
{{- else if kindIs "float64" . }}{{ toJson . }}
{{- else if kindIs "slice" . }}
  {{- range $i, $item := . }}{{ if $i }},{{ end }}{{ include "sampan.text" $item }}{{ else }}none{{ end }}
{{- else if kindIs "map" . }}
  {{- $pairs := list }}
  {{- range $key, $item := . }}{{ $pairs = append $pairs (printf "%s=%s" $key (include "sampan.text" $item)) }}{{ end }}
  {{- include "sampan.text" $pairs }}
{{- else if not (kindIs "invalid" .) }}{{ . }}
{{- end }}
{{- end }}

{{/* A map of labels or annotations, with every value as a string. */}}
{{- define "sampan.stringMap" -}}
{{- $strings := dict }}
{{- range $key, $value := . }}
  {{- if not (kindIs "invalid" $value) }}
    {{- $_ := set $strings $key (kindIs "string" $value | ternary $value (toJson $value)) }}
  {{- end }}
{{- end }}
{{- toYaml $strings }}
{{- end }}

{{/*
A map of settings, such as (dict "gcGrace" "4h"), as items of a container's `env`. Empty values are
left out. `$` is doubled, because Kubernetes expands $(NAME).
*/}}
{{- define "sampan.settingsEnv" -}}
{{- range $name, $value := . }}
{{- with include "sampan.text" $value }}
- name: {{ regexReplaceAll "([A-Z])" $name "_${1}" | upper | printf "SAMPAN_%s" | quote }}
  value: {{ replace "$" "$$" . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "sampan.image" -}}
{{- $image := .Values.image -}}
{{- $repository := required "image.repository is not set: push the release's image to a registry, and pass --set image.repository=REGISTRY/NAME" $image.repository -}}
{{- $tag := include "sampan.text" $image.tag -}}
{{- if contains "://" $repository }}{{ fail "image.repository is a URL: remove the scheme, as in registry.example.com/tools/sampan" }}{{ end -}}
{{- if regexMatch "[:@][^/]*$" $repository -}}
  {{- if or $tag $image.digest }}{{ fail "image.repository includes a tag or digest: remove it, or unset image.tag and image.digest" }}{{ end -}}
  {{- $repository -}}
{{- else if $image.digest }}{{ $repository }}@{{ $image.digest }}
{{- else }}{{ $repository }}:{{ $tag | default .Chart.AppVersion }}
{{- end }}
{{- end }}

{{/* The fields that every container has: its image, and the `restricted` security context. */}}
{{- define "sampan.container" -}}
image: {{ include "sampan.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/*
(list $ VALUES): the fields that every pod has. VALUES may have nodeSelector, tolerations, affinity
and priorityClassName. Service links are off, because a Service named sampan-x would set SAMPAN_X_PORT.
*/}}
{{- define "sampan.pod" -}}
{{- $ := first . -}}
{{- $part := last . -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with $.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ kindIs "map" . | ternary . (dict "name" .) | pluck "name" | first | quote }}
  {{- end }}
{{- end }}
{{- with $part.nodeSelector }}
nodeSelector: {{- include "sampan.stringMap" . | nindent 2 }}
{{- end }}
affinity: {{- include "sampan.affinity" (list $ $part.affinity) | nindent 2 }}
{{- range $field := list "tolerations" "priorityClassName" }}
{{- with get $part $field }}
{{ toYaml (dict $field .) }}
{{- end }}
{{- end }}
{{- end }}

{{/*
(list $ AFFINITY): that affinity, limited to the nodes that can run the image. A node needs to match only
one term, so each term gets the limit. An empty term matches no node, and stays so. With --reuse-values,
`image.architectures` may be missing.
*/}}
{{- define "sampan.affinity" -}}
{{- $limits := list (dict "key" "kubernetes.io/os" "operator" "In" "values" (list "linux")) -}}
{{- with (first .).Values.image.architectures }}
{{- $limits = append $limits (dict "key" "kubernetes.io/arch" "operator" "In" "values" .) }}
{{- end }}
{{- $affinity := last . | default dict | deepCopy -}}
{{- $node := $affinity.nodeAffinity | default dict -}}
{{- $terms := ($node.requiredDuringSchedulingIgnoredDuringExecution | default dict).nodeSelectorTerms -}}
{{- range $term := $terms }}
{{- if and $term (or $term.matchExpressions $term.matchFields) }}
{{- $_ := set $term "matchExpressions" (concat ($term.matchExpressions | default list) $limits) }}
{{- end }}
{{- end }}
{{- $terms = $terms | default (list (dict "matchExpressions" $limits)) -}}
{{- $_ := set $node "requiredDuringSchedulingIgnoredDuringExecution" (dict "nodeSelectorTerms" $terms) -}}
{{- set $affinity "nodeAffinity" $node | toYaml }}
{{- end }}

{{/* The value of a pod's `securityContext` under the `restricted` standard. */}}
{{- define "sampan.podSecurityContext" -}}
{{- $base := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{ mergeOverwrite $base (.Values.podSecurityContext | default dict) | toYaml }}
{{- end }}

{{/* (list $ COMPONENT VALUES): the value of `topologySpreadConstraints`. */}}
{{- define "sampan.spread" -}}
{{- $component := initial . -}}
{{- with (last .).topologySpreadConstraints }}
{{- toYaml . }}
{{- else }}
{{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
- topologyKey: {{ . }}
  maxSkew: 1
  whenUnsatisfiable: ScheduleAnyway
  labelSelector:
    matchLabels: {{- include "sampan.selectorLabels" $component | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}

{{/* A `storageClass` value as the field of a claim. */}}
{{- define "sampan.storageClass" -}}
{{- if . }}storageClassName: {{ eq . "-" | ternary "" . | quote }}{{ end }}
{{- end }}

{{/* An item of `volumes`, `token`, with what a container needs to call the Kubernetes API. */}}
{{- define "sampan.tokenVolume" -}}
- name: token
  projected:
    sources:
      - serviceAccountToken: {path: token, expirationSeconds: 600}
      - configMap: {name: kube-root-ca.crt}
      - downwardAPI:
          items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]
{{- end }}

{{/* Items of `env`, `volumeMounts` and `volumes` for the `outbound` values. Each may be empty. */}}
{{- define "sampan.outboundEnv" -}}
{{- $outbound := .Values.outbound -}}
{{- if or $outbound.caBundle.configMap $outbound.caBundle.secret }}
- name: NODE_EXTRA_CA_CERTS
  value: /etc/sampan/ca-bundle/ca.crt
{{- end }}
{{- range $name, $url := dict "HTTP_PROXY" $outbound.httpProxy "HTTPS_PROXY" $outbound.httpsProxy }}
{{- if regexMatch ":[^/@]+@" ($url | default "") }}
{{- fail "a proxy's URL has a password, which every pod's manifest would show: put the URL in a Secret, and set outbound.existingSecret" }}
{{- else if $url }}
- name: {{ $name }}
  value: {{ replace "$" "$$" $url | quote }}
{{- else if $outbound.existingSecret }}
- name: {{ $name }}
  valueFrom:
    secretKeyRef: {name: {{ quote $outbound.existingSecret }}, key: {{ $name }}, optional: true}
{{- end }}
{{- end }}
{{- if or $outbound.httpProxy $outbound.httpsProxy $outbound.existingSecret }}
- name: NO_PROXY
  value: {{ list ".svc" (print "." .Values.clusterDomain) ($outbound.noProxy | default "") | compact | include "sampan.text" | quote }}
{{- end }}
{{- end }}

{{- define "sampan.outboundMounts" -}}
{{- if or .Values.outbound.caBundle.configMap .Values.outbound.caBundle.secret }}
- {name: ca-bundle, mountPath: /etc/sampan/ca-bundle, readOnly: true}
{{- end }}
{{- end }}

{{- define "sampan.outboundVolumes" -}}
{{- $bundle := .Values.outbound.caBundle -}}
{{- if and $bundle.configMap $bundle.secret }}{{ fail "outbound.caBundle has both configMap and secret: set only one" }}{{ end }}
{{- if or $bundle.configMap $bundle.secret }}
- name: ca-bundle
  {{- if $bundle.configMap }}
  configMap:
    name: {{ quote $bundle.configMap }}
  {{- else }}
  secret:
    secretName: {{ quote $bundle.secret }}
  {{- end }}
    items: [{key: {{ quote $bundle.key }}, path: ca.crt}]
{{- end }}
{{- end }}

{{/* A user's items of `env`, with every value as a string. */}}
{{- define "sampan.extraEnv" -}}
{{- range . }}
{{- $item := deepCopy . }}
{{- if not (or (kindIs "invalid" .value) (kindIs "string" .value)) }}{{ $_ := set $item "value" (toJson .value) }}{{ end }}
{{ toYaml (list $item) }}
{{- end }}
{{- end }}
