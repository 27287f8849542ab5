{{/* The Secret with the cluster's keys. */}}
{{- define "sampan.p2p.secret" -}}
{{ .Values.p2p.existingSecret | default (include "sampan.name" (list . "p2p-keys")) }}
{{- end }}

{{/*
The Secret with the token of the supernodes' preheat port, from which the registry reads their status.
Returns nothing if there is no registry, or if the user's settings configure that port.
`preheatManagesNodes` only adds rights to the token, so it also applies to the chart's port.
*/}}
{{- define "sampan.p2p.preheatSecret" -}}
{{- $names := keys (.Values.p2p.settings | default dict) (.Values.p2p.supernode.settings | default dict) (.Values.registry.settings | default dict) }}
{{- $isCustom := regexMatch "preheat|supernodeUrls" (without $names "preheatManagesNodes" | join " ") }}
{{- if and .Values.p2p.enabled .Values.registry.enabled (not $isCustom) }}
  {{- .Values.p2p.preheatSecret | default (include "sampan.name" (list . "preheat")) }}
{{- else if .Values.p2p.preheatSecret }}
  {{- fail "p2p.preheatSecret has no effect: it needs p2p.enabled, registry.enabled and no preheat settings of your own" }}
{{- end }}
{{- end }}

{{/* The Secret with the control token, which only the registry and the supernodes get. */}}
{{- define "sampan.p2p.controlSecret" -}}
{{- if include "sampan.p2p.preheatSecret" . }}
  {{- .Values.p2p.controlSecret | default (include "sampan.name" (list . "control")) }}
{{- else if .Values.p2p.controlSecret }}
  {{- fail "p2p.controlSecret has no effect: it needs p2p.enabled, registry.enabled and no preheat settings" }}
{{- end }}
{{- end }}

{{/* (list $ POD): the address of a supernode. */}}
{{- define "sampan.p2p.address" -}}
{{- $ := first . -}}
{{ last . }}.{{ include "sampan.name" (list $ "supernode") }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:8002
{{- end }}

{{/* The addresses of all supernodes, separated by commas. */}}
{{- define "sampan.p2p.supernodes" -}}
{{- if lt (int .Values.p2p.supernode.replicas) 1 }}{{ fail "agents need a supernode to join: set p2p.supernode.replicas to 1 or more" }}{{ end }}
{{- range $index := until (int .Values.p2p.supernode.replicas) }}
  {{- if $index }},{{ end }}
  {{- include "sampan.p2p.address" (list $ (printf "%s-%d" (include "sampan.name" (list $ "supernode")) $index)) }}
{{- end }}
{{- end }}

{{/* (list $ GIVEN): the user's `privateSources`, and the chart's own registry. */}}
{{- define "sampan.p2p.privateSources" -}}
{{- $ := first . }}
{{- $items := list (include "sampan.text" (index . 1) | default "auto") }}
{{- with include "sampan.registry.url" $ }}
  {{- $url := urlParse . }}
  {{- $port := regexMatch ":[0-9]+$" $url.host | ternary "" (printf ":443,%s:80" $url.host) }}
  {{- if not (contains "*" .) }}{{ $items = append (without $items "none") (print $url.host $port) }}{{ end }}
{{- end }}
{{- join "," $items }}
{{- end }}

{{/* (list $ COMPONENT SETTINGS): items of `env` for the chart's SETTINGS and the user's. */}}
{{- define "sampan.p2p.env" -}}
{{- $ := first . }}
{{- $component := index . 1 }}
{{- $common := dict "data" "/var/lib/sampan/data" "logLevel" $.Values.logLevel "supernodes" (include "sampan.p2p.supernodes" $) }}
{{- $managed := merge (last .) $common }}
{{- $given := dict }}
{{- range list $.Values.p2p.settings (get $.Values.p2p $component).settings }}
  {{- range $name, $value := . }}
    {{- if or (hasKey $managed $name) (has $name (list "supernodeAddress" "piecesAddress")) }}
      {{- fail (printf "the setting %s of the %s is set by the chart: remove it from the settings under p2p" $name $component) }}
    {{- end }}
    {{- $_ := set $given $name $value }}
  {{- end }}
{{- end }}
{{- if and (eq $component "supernode") $.Values.registry.enabled }}
  {{- $_ := set $given "privateSources" (include "sampan.p2p.privateSources" (list $ $given.privateSources)) }}
{{- end }}
{{- include "sampan.settingsEnv" $managed }}
{{- include "sampan.settingsEnv" $given }}
{{- include "sampan.outboundEnv" $ }}
{{- with $.Values.p2p.extraEnv }}{{ include "sampan.extraEnv" . }}{{ end }}
{{- end }}

{{/* The fields of a container that changes the node's files, as root. */}}
{{- define "sampan.p2p.rootContainer" -}}
{{- $container := include "sampan.container" . | fromYaml }}
{{- $_ := set $container.securityContext "runAsNonRoot" false }}
{{- $_ := set $container.securityContext "runAsUser" 0 }}
{{- $_ := set $container.securityContext "runAsGroup" 0 }}
{{- $_ := set $container.securityContext.capabilities "add" (list "CHOWN" "DAC_OVERRIDE" "FOWNER") }}
{{- $_ := set $container "resources" .Values.p2p.containerd.resources }}
{{- toYaml $container }}
{{- end }}

{{/* (list $ FLAG): the fields of a container that runs `sampan agent setup containerd FLAG`. */}}
{{- define "sampan.p2p.setupContainer" -}}
{{- $ := first . }}
{{- $containerd := $.Values.p2p.containerd }}
{{- $isCheck := eq (last .) "--dry-run" }}
{{- include "sampan.p2p.rootContainer" $ }}
args:
  - agent
  - setup
  - containerd
  - {{ last . }}
  {{- if not $isCheck }}
  - --after=/run/handover/active
  - --ready=/run/setup/ready
  {{- end }}
  - --mirror=127.0.0.1:{{ int $.Values.p2p.agent.ports.mirror }}
  {{- with $containerd.config }}
  - {{ printf "--config=%s" . | quote }}
  {{- end }}
{{- /* The paths in containerd's configuration must mean the same inside the container. */}}
volumeMounts:
  {{- if not $isCheck }}
  - {name: handover, mountPath: /run/handover, readOnly: true}
  - {name: setup, mountPath: /run/setup}
  {{- end }}
  {{- range $index, $path := $containerd.directories }}
  - {name: containerd-{{ $index }}, mountPath: {{ quote $path }}, readOnly: {{ $isCheck }}}
  {{- end }}
{{- end }}

{{- define "sampan.p2p.notes" -}}
{{- $kubectl := printf "kubectl -n %s" .Release.Namespace -}}
Wait for the P2P agents. Their namespace must allow privileged pods:

  {{ $kubectl }} rollout status daemonset/{{ include "sampan.name" (list . "agent") }}
{{ if .Values.p2p.containerd.enabled }}
An agent's pod stays in Init:Error if its node's containerd reads no mirror
files. That node pulls as before, and this prints what to change:

  {{ $kubectl }} logs POD -c check-containerd
{{- else }}
Give each node's container runtime the mirror http://127.0.0.1:{{ int .Values.p2p.agent.ports.mirror }}.
{{- end }}
{{- end }}
