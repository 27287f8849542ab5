{{- /* With --reuse-values, the group may be missing. */}}
{{- $reporter := .Values.reporter | default dict }}
{{- if not $reporter.enabled }}
  {{- if or $reporter.url $reporter.loginSecret }}{{ fail "reporter.url and reporter.loginSecret have no effect: set reporter.enabled" }}{{ end }}
{{- else }}
{{- if not (or $reporter.url .Values.registry.enabled) }}
  {{- fail "the reporter has no registry: set reporter.url and reporter.loginSecret, or registry.enabled" }}
{{- else if and $reporter.url (not $reporter.loginSecret) }}
  {{- fail "reporter.url needs a login: set reporter.loginSecret to a Secret with the username and password of a robot with the permission running:create" }}
{{- end }}
{{- $component := list . "reporter" }}
{{- $name := include "sampan.name" $component }}
{{- /* Releases of one name in two namespaces must not share the objects that have no namespace. */}}
{{- $clusterName := printf "%s-%s" $name (sha256sum .Release.Namespace | trunc 8) }}
{{- $labels := include "sampan.labels" $component }}
{{- $pinsCertificate := and (not $reporter.url) (eq (include "sampan.registry.scheme" .) "https") }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterName }}
  labels: {{- $labels | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  # Its UID tells this cluster from others that report to the same registry.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [kube-system]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $clusterName }}
  labels: {{- $labels | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $clusterName }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
---
# The reporter has no port. It connects to the Kubernetes API and the registry.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "sampan.selectorLabels" $component | nindent 6 }}
  policyTypes: [Ingress]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: 1
  # The registry keeps the inventory while no reporter runs, and two would overwrite each other's reports.
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "sampan.selectorLabels" $component | nindent 6 }}
  template:
    metadata:
      labels: {{- merge ($labels | fromYaml) ($reporter.podLabels | default dict) | include "sampan.stringMap" | nindent 8 }}
      annotations: {{- include "sampan.stringMap" $reporter.podAnnotations | nindent 8 }}
    spec:
      {{- include "sampan.pod" (list . $reporter) | nindent 6 }}
      serviceAccountName: {{ $name }}
      securityContext: {{- include "sampan.podSecurityContext" . | nindent 8 }}
      containers:
        - name: reporter
          {{- include "sampan.container" . | nindent 10 }}
          args:
            - kubernetes
            - report
            - {{ $reporter.url | default (include "sampan.registry.serviceUrl" .) | printf "--url=%s" | quote }}
            - --ready=/tmp/ready
            {{- if $pinsCertificate }}
            {{- /* The certificate is for expose.host, not for the Service's name, and its CA is unknown. */}}
            - --server-certificate=/etc/sampan/registry/tls.crt
            {{- end }}
          env:
            - name: SAMPAN_USER
              {{- with $reporter.loginSecret }}
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: username}
              {{- else }}
              value: reporter
              {{- end }}
            - {name: SAMPAN_PASSWORD_FILE, value: /etc/sampan/login/password}
            {{- include "sampan.outboundEnv" . | indent 12 }}
          readinessProbe:
            exec:
              command: [test, -e, /tmp/ready]
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml ($reporter.resources | default dict) | nindent 12 }}
          volumeMounts:
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            - {name: login, mountPath: /etc/sampan/login, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if $pinsCertificate }}
            - {name: registry, mountPath: /etc/sampan/registry, readOnly: true}
            {{- end }}
            {{- include "sampan.outboundMounts" . | indent 12 }}
      volumes:
        {{- include "sampan.tokenVolume" . | nindent 8 }}
        - name: login
          secret:
            secretName: {{ $reporter.loginSecret | default $name | quote }}
            items: [{key: {{ empty $reporter.loginSecret | ternary "token" "password" }}, path: password}]
        - name: tmp
          emptyDir: {}
        {{- if $pinsCertificate }}
        - name: registry
          secret:
            secretName: {{ include "sampan.registry.tlsSecret" . | quote }}
            items: [{key: tls.crt, path: tls.crt}]
        {{- end }}
        {{- include "sampan.outboundVolumes" . | indent 8 }}
{{- end }}
