{{- if .Values.registry.enabled }}
{{- include "sampan.registry.check" . }}
{{- $registry := .Values.registry }}
{{- $s3 := .Values.blobs.s3 }}
{{- $name := include "sampan.name" (list . "registry") }}
{{- $hasVolume := include "sampan.registry.hasVolume" . }}
{{- $hasS3Keys := and (eq .Values.blobs.type "s3") (or $s3.accessKey $s3.existingSecret) }}
{{- $scheme := include "sampan.registry.scheme" . }}
{{- $storeSecrets := include "sampan.registry.storeSecrets" . | fromYaml }}
{{- /* The Secrets to mount, by their directory in /etc/sampan. */}}
{{- $secrets := dict }}
{{- if eq $scheme "https" }}{{ $_ := set $secrets "tls" (list (include "sampan.registry.tlsSecret" .) "tls.crt" "tls.key") }}{{ end }}
{{- with $storeSecrets.ca }}{{ $_ := set $secrets "store-ca" (list . "ca.crt") }}{{ end }}
{{- with $storeSecrets.client }}{{ $_ := set $secrets "store-client" (list . "tls.crt" "tls.key") }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
  annotations:
    sampan/storage: {{ include "sampan.registry.storage" . | quote }}
spec:
  replicas: {{ int $registry.replicas }}
  strategy:
    {{- if $hasVolume }}
    type: Recreate
    {{- else }}
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
    {{- end }}
  selector:
    matchLabels: {{- include "sampan.selectorLabels" (list . "registry") | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "sampan.labels" (list . "registry") | fromYaml) ($registry.podLabels | default dict) | include "sampan.stringMap" | nindent 8 }}
      {{- /* The checksum restarts the pods when the keys change. */}}
      {{- $checksum := $s3.accessKey | empty | ternary dict (dict "checksum/s3" (list $s3.accessKey $s3.secretKey | toJson | sha256sum)) }}
      annotations: {{- merge $checksum ($registry.podAnnotations | default dict) | include "sampan.stringMap" | nindent 8 }}
    spec:
      {{- include "sampan.pod" (list . $registry) | nindent 6 }}
      serviceAccountName: {{ $registry.serviceAccount.existingName | default $name | quote }}
      securityContext: {{- include "sampan.podSecurityContext" . | nindent 8 }}
      topologySpreadConstraints: {{- include "sampan.spread" (list . "registry" $registry) | trim | nindent 8 }}
      terminationGracePeriodSeconds: {{ add $registry.shutdownDelaySeconds $registry.drainSeconds 10 }}
      containers:
        - name: registry
          {{- include "sampan.container" . | nindent 10 }}
          args: [serve, registry]
          env:
            {{- include "sampan.registry.settings" . | fromYaml | include "sampan.settingsEnv" | trim | nindent 12 }}
            - name: SAMPAN_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ $registry.existingSecret | default $name | quote }}
                  key: {{ $registry.existingSecret | empty | ternary "admin-password" $registry.existingSecretKey | quote }}
            {{- if $hasS3Keys }}
            {{- $secret := $s3.existingSecret | default (include "sampan.name" (list . "s3")) }}
            - name: SAMPAN_S3_ACCESS_KEY
              valueFrom:
                secretKeyRef: {name: {{ quote $secret }}, key: {{ quote $s3.existingSecretAccessKey }}}
            - name: SAMPAN_S3_SECRET_KEY
              valueFrom:
                secretKeyRef: {name: {{ quote $secret }}, key: {{ quote $s3.existingSecretSecretKey }}}
            {{- end }}
            {{- include "sampan.settingsEnv" $registry.settings | indent 12 }}
            {{- include "sampan.outboundEnv" . | indent 12 }}
            {{- with $registry.extraEnv }}{{ include "sampan.extraEnv" . | indent 12 }}{{ end }}
          ports:
            - {name: registry, containerPort: 8080}
            - {name: metrics, containerPort: 8081}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 600
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- /* A pod with a volume has no peer to take over, and its successor waits for it. */}}
          {{- if and $registry.shutdownDelaySeconds (not $hasVolume) }}
          lifecycle:
            preStop:
              sleep: {seconds: {{ int $registry.shutdownDelaySeconds }}}
          {{- end }}
          resources: {{- toYaml $registry.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/sampan}
            - {name: tmp, mountPath: /tmp}
            {{- range $volume, $_ := $secrets }}
            - {name: {{ $volume }}, mountPath: /etc/sampan/{{ $volume }}, readOnly: true}
            {{- end }}
            {{- include "sampan.outboundMounts" . | indent 12 }}
            {{- with $registry.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: data
          {{- if $hasVolume }}
          persistentVolumeClaim:
            claimName: {{ $registry.persistence.existingClaim | default $name | quote }}
          {{- else }}
          emptyDir: {}
          {{- end }}
        - name: tmp
          emptyDir: {}
        {{- range $volume, $secret := $secrets }}
        - name: {{ $volume }}
          secret:
            secretName: {{ first $secret | quote }}
            items:
              {{- range rest $secret }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
        {{- end }}
        {{- include "sampan.outboundVolumes" . | indent 8 }}
        {{- with $registry.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
