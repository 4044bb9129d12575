{{- /*
Nodes of different releases may not replicate, so a new image replaces all pods at once. Kubernetes
has no such strategy for a StatefulSet. This hook has the StatefulSet's name, so Helm deletes that
with its pods, and creates it again after the hook. The volumes are retained.
*/ -}}
{{- $name := include "rejoin.name" . -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $image := include "rejoin.image" . -}}
{{- range dig "spec" "template" "spec" "containers" list $running }}
{{- if and (eq .name "rejoin") (ne .image $image) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  replicas: 0
  serviceName: {{ include "rejoin.peersName" $ }}
  selector:
    matchLabels: {rejoin-upgrade: {{ quote $name }}}
  template:
    metadata:
      labels: {rejoin-upgrade: {{ quote $name }}}
    spec:
      securityContext: {{- toYaml $.Values.podSecurityContext | nindent 8 }}
      containers:
        - name: none
          image: {{ quote $image }}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
{{- end }}
{{- end }}
