{{- $values := .Values.configuration | default dict }}
{{- if not $values.document }}
  {{- range $key, $value := $values }}
    {{- if $value }}{{ fail (printf "configuration.%s has no effect: set configuration.document" $key) }}{{ end }}
  {{- end }}
{{- else }}
{{- if not .Values.registry.enabled }}{{ fail "configuration.document has no effect: set registry.enabled" }}{{ end }}
{{- $name := include "sampan.name" (list . "configuration") }}
{{- $labels := include "sampan.labels" (list . "configuration") }}
{{- $admin := (include "sampan.registry.secrets" . | fromYaml).admin }}
{{- /* The pods' certificate is for expose.host, not for the Service's name. */}}
{{- $default := eq (include "sampan.registry.scheme" .) "https" | ternary "sampan.registry.url" "sampan.registry.serviceUrl" }}
{{- $url := $values.url | default (include $default .) | required "the name in the registry's certificate is unknown: set configuration.url" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
data:
  document.yaml: {{ quote $values.document }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  # A pod of the registry may be replaced during an attempt.
  backoffLimit: 3
  activeDeadlineSeconds: 1800
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec:
      {{- include "sampan.pod" (list . (omit .Values.registry "affinity")) | nindent 6 }}
      securityContext: {{- include "sampan.podSecurityContext" . | nindent 8 }}
      restartPolicy: Never
      initContainers:
        - name: wait
          {{- include "sampan.container" . | nindent 10 }}
          command:
            - node
            - --input-type=module
            - --eval
            - |
              const isReady = () => fetch(process.argv[1], { signal: AbortSignal.timeout(5000) })
                .then(({ ok }) => ok, (error) => console.log(`waiting for the registry: ${error.cause ?? error}`));
              while (!(await isReady())) await new Promise((resolve) => setTimeout(resolve, 2000));
            - http://{{ include "sampan.name" (list . "registry-metrics") }}.{{ .Release.Namespace }}.svc:8081/readyz
          resources: {{- toYaml .Values.registry.resources | nindent 12 }}
      containers:
        - name: apply
          {{- include "sampan.container" . | nindent 10 }}
          args:
            - apply
            - --file=/etc/sampan/configuration/document.yaml
            {{- if $values.prune }}
            - --prune
            - --yes
            {{- end }}
            {{- if $values.rotateSecrets }}
            - --rotate-secrets
            {{- end }}
          env:
            - {name: SAMPAN_URL, value: {{ quote $url }}}
            {{- with $values.loginSecret }}
            - name: SAMPAN_USER
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: username}
            {{- $admin = dict "name" . "files" (dict "password" "password") }}
            {{- end }}
            - name: SAMPAN_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ quote $admin.name }}, key: {{ quote $admin.files.password }}}
            {{- include "sampan.outboundEnv" . | indent 12 }}
          resources: {{- toYaml .Values.registry.resources | nindent 12 }}
          volumeMounts:
            - {name: document, mountPath: /etc/sampan/configuration, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- range $index, $secret := $values.secrets }}
            - {name: secret-{{ $index }}, mountPath: {{ print "/secrets/" $secret | quote }}, readOnly: true}
            {{- end }}
            {{- include "sampan.outboundMounts" . | indent 12 }}
      volumes:
        - name: document
          configMap: {name: {{ $name }}}
        - name: tmp
          emptyDir: {}
        {{- range $index, $secret := $values.secrets }}
        - name: secret-{{ $index }}
          secret: {secretName: {{ quote $secret }}}
        {{- end }}
        {{- include "sampan.outboundVolumes" . | indent 8 }}
{{- end }}
