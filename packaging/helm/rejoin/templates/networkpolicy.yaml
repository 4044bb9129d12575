{{- $policy := .Values.networkPolicy | default dict -}}
{{- if dig "enabled" true $policy -}}
{{- $ownPods := dict "podSelector" (dict "matchLabels" (include "rejoin.selectorLabels" . | fromYaml)) -}}
{{- $namespace := dict "podSelector" dict -}}
{{- $prometheus := dict
  "namespaceSelector" dict
  "podSelector" (dict "matchLabels" (dict "app.kubernetes.io/name" "prometheus"))
-}}
{{- $metricsFrom := $policy.metricsFrom | default (ternary (list $prometheus) list .Values.monitoring.serviceMonitor) -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "rejoin.name" . }}
  labels: {{- include "rejoin.labels" . | nindent 4 }}
spec:
  {{- toYaml $ownPods | nindent 2 }}
  policyTypes: [Ingress]
  # A rule without `from` admits every source.
  ingress:
    - ports:
        - {protocol: TCP, port: 7000}
      {{- if or $policy.peersFrom (not (or .Values.link .Values.expose.domain)) }}
      from: {{- prepend ($policy.peersFrom | default list) $ownPods | toYaml | nindent 8 }}
      {{- end }}
    - ports:
        - {protocol: TCP, port: 7080}
        {{- if .Values.redis.enabled }}
        - {protocol: TCP, port: 6379}
        {{- end }}
      {{- if or $policy.clientsFrom (eq .Values.service.type "ClusterIP") }}
      from: {{- prepend ($policy.clientsFrom | default list) $namespace | toYaml | nindent 8 }}
      {{- end }}
    - ports:
        - {protocol: TCP, port: 9464}
      from: {{- prepend $metricsFrom $namespace | toYaml | nindent 8 }}
{{- end }}
