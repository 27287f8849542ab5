{{- /*
`helm template` cannot look up the running registry, and renders every release as an installation. So this
lets the API server refuse a change of storage. `helm upgrade` drops it, and checks in _checks.tpl instead.
*/}}
{{- if and .Values.registry.enabled .Release.IsInstall }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "sampan.name" (list . "fixed-storage") }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "sampan.labels" (list . "registry") | nindent 4 }}
  annotations:
    # Argo CD ends a sync at the first wave that fails, so the Deployment stays as it is.
    argocd.argoproj.io/sync-wave: "-1"
    kubernetes.io/description: A change of storage would not move the registry's data. If there is none, or you have moved it, delete this ConfigMap.
immutable: true
data:
  storage: {{ include "sampan.registry.storage" . | quote }}
{{- end }}
