{{- if .Values.registry.enabled }}
{{- include "sampan.registry.check" . }}
{{- $registry := .Values.registry }}
{{- $s3 := .Values.blobs.s3 }}
{{- $name := include "sampan.name" (list . "registry") }}
{{- $hasVolume := include "sampan.registry.hasVolume" . }}
{{- $secrets := include "sampan.registry.secrets" . | fromYaml }}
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
      {{- $identity := include "sampan.azure.needsIdentity" . | empty | ternary dict (dict "azure.workload.identity/use" "true") }}
      labels: {{- merge (include "sampan.labels" (list . "registry") | fromYaml) ($registry.podLabels | default dict) $identity | include "sampan.stringMap" | nindent 8 }}
      {{- /* The checksum restarts the pods when the keys change. */}}
      {{- $checksum := $s3.accessKey | empty | ternary dict (dict "checksum/s3" (list $s3.accessKey $s3.secretKey | include "sampan.text" | sha256sum)) }}
      annotations: {{- merge $checksum ($registry.podAnnotations | default dict) (dict "kubectl.kubernetes.io/default-container" "registry") | include "sampan.stringMap" | nindent 8 }}
    spec:
      {{- include "sampan.pod" (list . $registry) | nindent 6 }}
      serviceAccountName: {{ $registry.serviceAccount.existingName | default $name | quote }}
      securityContext: {{- include "sampan.podSecurityContext" . | nindent 8 }}
      topologySpreadConstraints: {{- include "sampan.spread" (list . "registry" $registry) | trim | nindent 8 }}
      terminationGracePeriodSeconds: {{ add $registry.shutdownDelaySeconds $registry.drainSeconds 10 }}
      {{- $guard := include "sampan.name" (list . "fixed-storage") }}
      initContainers:
        # kubectl apply changes this Deployment even if the API server has refused to change the ConfigMap.
        - name: check-storage
          {{- include "sampan.container" . | nindent 10 }}
          command:
            - node
            - --eval
            - |
              const { FIXED, WANTED } = process.env;
              if (FIXED && FIXED !== WANTED) {
                console.error(`cannot start with ${WANTED}: the registry was installed with ${FIXED}, and its data would not move. ` +
                  "Restore the earlier values. If there is no data, or you have moved it, delete the ConfigMap {{ $guard }} and this Deployment, and apply again.");
                process.exitCode = 1;
              }
          env:
            - name: FIXED
              valueFrom: {configMapKeyRef: {name: {{ $guard }}, key: storage, optional: true}}
            - name: WANTED
              value: {{ include "sampan.registry.storage" . | replace "$" "$$" | quote }}
          resources: {{- toYaml $registry.resources | nindent 12 }}
      containers:
        - name: registry
          {{- include "sampan.container" . | nindent 10 }}
          args: [serve, registry]
          env:
            {{- include "sampan.registry.settings" . | fromYaml | include "sampan.settingsEnv" | trim | nindent 12 }}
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
            - {name: cluster, mountPath: /etc/sampan/cluster, readOnly: true}
            {{- if include "sampan.registry.diskCache" . }}
            - {name: blob-cache, mountPath: /var/cache/sampan}
            {{- end }}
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
        {{- /* A snapshot of the volume or the database in another cluster is noticed by its CA. */}}
        - name: cluster
          projected:
            sources:
              - configMap: {name: kube-root-ca.crt, optional: true}
              - downwardAPI:
                  items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]
        {{- if include "sampan.registry.diskCache" . }}
        - name: blob-cache
          emptyDir: {}
        {{- end }}
        {{- range $volume, $secret := $secrets }}
        - name: {{ $volume }}
          secret:
            secretName: {{ quote $secret.name }}
            items:
              {{- range $file, $key := $secret.files }}
              - {key: {{ quote $key }}, path: {{ $file }}}
              {{- end }}
        {{- end }}
        {{- include "sampan.outboundVolumes" . | indent 8 }}
        {{- with $registry.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
