{{- if .Values.p2p.enabled }}
{{- $p2p := .Values.p2p }}
{{- $agent := $p2p.agent }}
{{- $ports := $agent.ports }}
{{- $user := $agent.runAsUser | default 65532 | int }}
{{- $component := list . "agent" }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "sampan.name" $component }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" $component | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "sampan.selectorLabels" $component | nindent 6 }}
  updateStrategy:
    rollingUpdate:
      {{- /* With --reuse-values, the values of an earlier chart have no `surge`. */}}
      {{- if eq (toString $agent.surge) "false" }}
      maxUnavailable: {{ toJson $agent.maxUnavailable }}
      {{- else }}
      maxSurge: {{ toJson $agent.maxUnavailable }}
      maxUnavailable: 0
      {{- end }}
  template:
    metadata:
      labels: {{- merge (include "sampan.labels" $component | fromYaml) ($agent.podLabels | default dict) | include "sampan.stringMap" | nindent 8 }}
      annotations: {{- merge (dict "kubectl.kubernetes.io/default-container" "agent") ($agent.podAnnotations | default dict) | include "sampan.stringMap" | nindent 8 }}
    spec:
      {{- include "sampan.pod" (list . $agent) | nindent 6 }}
      # containerd reaches the mirror on the node's loopback address.
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      # As pid 1 the agent would need a supervisor process for its watchdog.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: {{ $user }}
        runAsGroup: 65532
        fsGroup: 65532
        {{- if $agent.runtimeSocket }}
        # The runtime's socket belongs to root's group.
        supplementalGroups: [0]
        {{- end }}
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        {{- if $p2p.containerd.enabled }}
        # Fails, with the remedy in its log, if containerd would not read the mirror's file.
        - name: check-containerd
          {{- include "sampan.p2p.setupContainer" (list . "--dry-run") | nindent 10 }}
        {{- end }}
        # The kubelet creates a hostPath for root, and fsGroup does not apply to it. The files may be
        # an earlier user's. Each directory changes before its entries, so that user cannot add any.
        - name: create-data
          {{- include "sampan.p2p.rootContainer" . | nindent 10 }}
          command:
            - node
            - --eval
            - |
              fs.mkdirSync("/var/lib/sampan/data", { recursive: true, mode: 0o700 });
              (function take(name) {
                try {
                  const found = fs.lstatSync(name);
                  if (found.uid !== {{ $user }}) fs.lchownSync(name, {{ $user }}, 65532);
                  if (found.isDirectory()) for (const entry of fs.readdirSync(name)) take(`${name}/${entry}`);
                } catch (error) {
                  if (error.code !== "ENOENT") throw error;
                }
              })("/var/lib/sampan/data");
          volumeMounts:
            - {name: data, mountPath: /var/lib/sampan}
      containers:
        - name: agent
          {{- include "sampan.container" . | nindent 10 }}
          args: {{ concat (list "agent" "join" "--join-keys=/etc/sampan/join-keys") (include "sampan.p2p.supernodes" . | splitList ",") | toJson }}
          env:
            - name: NODE_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - name: SAMPAN_PIECES_ADDRESS
              value: "[$(NODE_IP)]:{{ int $ports.pieces }}"
            {{- $admin := printf "%s:%d" ($agent.exposeMetrics | ternary "" "127.0.0.1") (int $ports.admin) }}
            {{- $settings := dict "listen" (printf "127.0.0.1:%d" (int $ports.mirror)) "piecesListen" (printf ":%d" (int $ports.pieces)) "adminListen" $admin "insecureListen" $agent.exposeMetrics "handover" "/run/handover" "cache" $agent.cache "diskReserve" ($p2p.diskReserve | default "17%") }}
            {{- with $agent.contentStore }}
            {{- if not (hasPrefix "/" .) }}{{ fail "p2p.agent.contentStore must be an absolute path" }}{{ end }}
            {{- $_ := set $settings "contentStore" "/run/content-store" }}
            {{- end }}
            {{- with $agent.runtimeSocket }}
            {{- if not (regexMatch "^(/[^/]+){2,}$" .) }}{{ fail "p2p.agent.runtimeSocket must be an absolute path, such as /run/containerd/containerd.sock" }}{{ end }}
            {{- $_ := set $settings "runtimeSocket" (printf "/run/runtime/%s" (base .)) }}
            {{- end }}
            {{- include "sampan.p2p.env" (list . "agent" $settings) | trim | nindent 12 }}
          # No port is declared, because the scheduler would not place the next pod beside this one.
          # The admin port may be the previous pod's, so only a file shows that this one is ready.
          # Joining takes a running supernode.
          startupProbe:
            exec: {command: [test, -e, /run/handover/ready]}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          livenessProbe:
            httpGet: {host: 127.0.0.1, path: /healthz, port: {{ int $ports.admin }}}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            exec: {command: [test, -e, /run/handover/ready]}
            timeoutSeconds: 5
          resources: {{- toYaml $agent.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/sampan}
            - {name: handover, mountPath: /run/handover}
            - {name: join-keys, mountPath: /etc/sampan/join-keys, readOnly: true}
            {{- if $agent.contentStore }}
            - {name: content-store, mountPath: /run/content-store, readOnly: true}
            {{- end }}
            {{- if $agent.runtimeSocket }}
            - {name: runtime, mountPath: /run/runtime, readOnly: true, mountPropagation: HostToContainer}
            {{- end }}
            {{- include "sampan.outboundMounts" . | nindent 12 }}
            {{- with $p2p.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- if $p2p.containerd.enabled }}
        # Restores containerd's files when the node's last pod ends. It is a container of its own, so
        # that the agent, which listens on the network, cannot write them.
        - name: setup-containerd
          {{- include "sampan.p2p.setupContainer" (list . "--until-stopped") | nindent 10 }}
          # If the previous pod ended before this container is ready, it would restore the files.
          startupProbe:
            exec: {command: [test, -e, /run/setup/ready]}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
        {{- end }}
      volumes:
        - name: data
          hostPath: {path: {{ quote $agent.hostPath }}, type: DirectoryOrCreate}
        # In memory, because an agent must also start on a full disk.
        - name: handover
          emptyDir: {medium: Memory}
        {{- with $agent.contentStore }}
        - name: content-store
          hostPath: {path: {{ quote . }}, type: Directory}
        {{- end }}
        {{- with $agent.runtimeSocket }}
        # The runtime replaces its socket when it restarts, so the directory is mounted.
        - name: runtime
          hostPath: {path: {{ dir . | quote }}, type: Directory}
        {{- end }}
        # The keys that sign certificates and tickets stay with the supernodes.
        - name: join-keys
          secret:
            secretName: {{ include "sampan.p2p.secret" . | quote }}
            defaultMode: 0440
            items:
              - {key: authority.crt, path: authority.crt}
              - {key: join.key, path: join.key}
        {{- if $p2p.containerd.enabled }}
        - name: setup
          emptyDir: {medium: Memory}
        {{- range $index, $path := $p2p.containerd.directories }}
        - name: containerd-{{ $index }}
          hostPath: {path: {{ quote $path }}, type: Directory}
        {{- end }}
        {{- end }}
        {{- include "sampan.outboundVolumes" . | nindent 8 }}
        {{- with $p2p.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- if $agent.exposeMetrics }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sampan.name" (list . "agent-metrics") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" $component | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "sampan.selectorLabels" $component | nindent 4 }}
  ports:
    - {name: metrics, port: {{ int $ports.admin }}, targetPort: {{ int $ports.admin }}}
{{- end }}
{{- end }}
