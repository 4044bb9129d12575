{{- $labels := merge (include "rejoin.labels" . | fromYaml) .Values.monitoring.labels -}}
{{- $selector := include "rejoin.seriesSelector" . -}}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "rejoin.name" . }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "rejoin.selectorLabels" . | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: metrics
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "rejoin.name" . }}
  labels: {{- toYaml $labels | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yaml" | replace "SELECTOR" $selector | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
{{- $id := printf "%s/%s" .Release.Namespace (include "rejoin.name" .) }}
{{- $panels := list }}
{{- range $index, $panel := .Files.Get "files/panels.yaml" | replace "SELECTOR" $selector | fromYamlArray }}
  {{- $panels = append $panels (dict
    "id" (add1 $index)
    "type" "timeseries"
    "title" $panel.title
    "datasource" (dict "type" "prometheus" "uid" "${datasource}")
    "gridPos" (dict "w" 8 "h" 8 "x" (mul 8 (mod $index 3)) "y" (mul 8 (div $index 3)))
    "fieldConfig" (dict "defaults" (dict "unit" $panel.unit "min" 0) "overrides" list)
    "targets" (list (dict "refId" "A" "expr" $panel.expr "legendFormat" $panel.legend))
  ) }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rejoin.name" . }}-dashboard
  labels:
    {{- include "rejoin.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  {{ replace "/" "-" $id }}.json: |
    {{- dict
      "title" (printf "Rejoin: %s" $id)
      "uid" (printf "rejoin-%s" (sha256sum $id | trunc 16))
      "schemaVersion" 39
      "refresh" "30s"
      "time" (dict "from" "now-6h" "to" "now")
      "templating" (dict "list" (list (dict "name" "datasource" "type" "datasource" "query" "prometheus")))
      "panels" $panels
    | toPrettyJson | nindent 4 }}
{{- end }}
