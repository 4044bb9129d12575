{{/* At most 52 characters: Kubernetes appends a hash to it in a label of each pod. */}}
{{- define "rejoin.name" -}}
{{- $name := ternary .Release.Name (printf "%s-rejoin" .Release.Name) (contains "rejoin" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "rejoin.peersName" -}}
{{ include "rejoin.name" . }}-peers
{{- end -}}

{{- define "rejoin.secretName" -}}
{{ .Values.secretName | default (include "rejoin.name" .) }}
{{- end -}}

{{- define "rejoin.backupSecretName" -}}
{{ .Values.backup.secretName | default (include "rejoin.secretName" .) }}
{{- end -}}

{{- define "rejoin.selectorLabels" -}}
app.kubernetes.io/name: rejoin
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "rejoin.labels" -}}
{{ include "rejoin.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{/* The PromQL label matchers for the series that this release's ServiceMonitor collects. */}}
{{- define "rejoin.seriesSelector" -}}
namespace='{{ .Release.Namespace }}',service='{{ include "rejoin.peersName" . }}'
{{- end -}}
