{{- if .Values.p2p.enabled }}
{{- $p2p := .Values.p2p }}
{{- $supernode := $p2p.supernode }}
{{- $component := list . "supernode" }}
{{- $name := include "sampan.name" $component }}
{{- $preheatSecret := include "sampan.p2p.preheatSecret" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" $component | nindent 4 }}
spec:
  # Each blob belongs to one supernode, so agents connect to every pod by its own name.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "sampan.selectorLabels" $component | nindent 4 }}
  ports:
    - {name: p2p, port: 8002, targetPort: p2p}
    - {name: metrics, port: 8081, targetPort: metrics}
    {{- if $preheatSecret }}
    - {name: preheat, port: 8003, targetPort: preheat}
    {{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" $component | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ int $supernode.replicas }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "sampan.selectorLabels" $component | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "sampan.labels" $component | fromYaml) ($supernode.podLabels | default dict) | include "sampan.stringMap" | nindent 8 }}
      annotations: {{- include "sampan.stringMap" $supernode.podAnnotations | nindent 8 }}
    spec:
      {{- include "sampan.pod" (list . $supernode) | nindent 6 }}
      securityContext: {{- include "sampan.podSecurityContext" . | nindent 8 }}
      topologySpreadConstraints: {{- include "sampan.spread" (list . "supernode" $supernode) | nindent 8 }}
      containers:
        - name: supernode
          {{- include "sampan.container" . | nindent 10 }}
          args: [serve, supernode]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: SAMPAN_SUPERNODE_ADDRESS
              value: {{ include "sampan.p2p.address" (list . "$(POD_NAME)") | quote }}
            {{- $settings := dict "supernodeListen" ":8002" "adminListen" ":8081" "insecureListen" true "clusterKeys" "/etc/sampan/p2p-keys" "supernodeCache" $supernode.cache }}
            {{- if not $supernode.persistence.enabled }}{{ $_ := set $settings "diskReserve" (.Values.p2p.diskReserve | default "17%") }}{{ end }}
            {{- if $preheatSecret }}
            {{- $settings = merge $settings (dict "preheatListen" ":8003" "preheatTokenFile" "/etc/sampan/preheat-token/token") }}
            {{- $_ := set $settings "controlTokenFile" "/etc/sampan/control-token/token" }}
            {{- end }}
            {{- include "sampan.p2p.env" (list . "supernode" $settings) | trim | nindent 12 }}
          ports:
            - {name: p2p, containerPort: 8002}
            - {name: metrics, containerPort: 8081}
            {{- if $preheatSecret }}
            - {name: preheat, containerPort: 8003}
            {{- end }}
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
          resources: {{- toYaml $supernode.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/sampan}
            - {name: keys, mountPath: /etc/sampan/p2p-keys, readOnly: true}
            {{- if $preheatSecret }}
            - {name: preheat-token, mountPath: /etc/sampan/preheat-token, readOnly: true}
            - {name: control-token, mountPath: /etc/sampan/control-token, readOnly: true}
            {{- end }}
            {{- include "sampan.outboundMounts" . | nindent 12 }}
            {{- with $p2p.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: keys
          secret:
            secretName: {{ include "sampan.p2p.secret" . | quote }}
            defaultMode: 0440
        {{- if $preheatSecret }}
        - name: preheat-token
          secret:
            secretName: {{ quote $preheatSecret }}
            defaultMode: 0440
        - name: control-token
          secret:
            secretName: {{ include "sampan.p2p.controlSecret" . | quote }}
            defaultMode: 0440
        {{- end }}
        {{- if not $supernode.persistence.enabled }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- include "sampan.outboundVolumes" . | nindent 8 }}
        {{- with $p2p.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  {{- if $supernode.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {{- include "sampan.selectorLabels" $component | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- include "sampan.storageClass" $supernode.persistence.storageClass | nindent 8 }}
        resources:
          requests:
            storage: {{ include "sampan.text" $supernode.persistence.size | quote }}
  {{- end }}
{{- end }}
