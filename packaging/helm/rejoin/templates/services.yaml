{{- if not (or (eq .Values.service.type "ClusterIP") .Values.tls.secretName .Values.service.plaintext) -}}
  {{- fail "this service.type would expose tokens and data without TLS; set tls.secretName, or service.plaintext if the load balancer provides TLS" -}}
{{- end -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rejoin.name" . }}
  labels: {{- include "rejoin.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "rejoin.selectorLabels" . | nindent 4 }}
  ports:
    - {name: http, port: 7080, targetPort: http}
    {{- if .Values.redis.enabled }}
    - {name: redis, port: 6379, targetPort: redis}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rejoin.peersName" . }}
  labels:
    {{- include "rejoin.labels" . | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  # A node becomes ready only after it has found its peers.
  publishNotReadyAddresses: true
  selector: {{- include "rejoin.selectorLabels" . | nindent 4 }}
  ports:
    - {name: peer, port: 7000, targetPort: peer}
    - {name: metrics, port: 9464, targetPort: metrics}
{{- if .Values.expose.domain }}
{{- range until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" (include "rejoin.name" $) . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}
  labels: {{- include "rejoin.labels" $ | nindent 4 }}
  annotations:
    {{- $hostname := dict "external-dns.alpha.kubernetes.io/hostname" (printf "%s.%s" $pod $.Values.expose.domain) }}
    {{- merge $hostname $.Values.expose.annotations | toYaml | nindent 4 }}
spec:
  type: {{ $.Values.expose.type }}
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - {name: peer, port: 7000, targetPort: peer}
{{- end }}
{{- end }}
