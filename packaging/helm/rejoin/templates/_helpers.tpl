{{/* At most 52 characters: Kubernetes appends a hash to it in a label of each pod. */}}
{{- define "rejoin.name" -}}
{{- $name := ternary .Release.Name (printf "%s-rejoin" .Release.Name) (contains "rejoin" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "rejoin.peersName" -}}
{{ include "rejoin.name" . }}-peers
{{- end -}}

{{- define "rejoin.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end -}}

{{- define "rejoin.secretName" -}}
{{ .Values.secretName | default (include "rejoin.name" .) }}
{{- end -}}

{{- define "rejoin.backupSecretName" -}}
{{ .Values.backup.secretName | default (include "rejoin.secretName" .) }}
{{- end -}}

{{/*
After an upgrade with --reuse-values, the values that an earlier chart did not have are absent, so
the templates must not require them.
*/}}
{{- define "rejoin.serviceAccountName" -}}
{{- with .Values.serviceAccount -}}
{{ if .name }}{{ .name }}{{ else if .create }}{{ include "rejoin.name" $ }}{{ end }}
{{- end -}}
{{- end -}}

{{/* The entries of the backup Secret that are mounted, as a JSON array. */}}
{{- define "rejoin.backupEntries" -}}
{{- $backup := .Values.backup -}}
{{- $entries := list -}}
{{- if or $backup.url $backup.seedUrl -}}
  {{- if not (or $backup.webIdentity $backup.roleArn) -}}
    {{- $entries = list "access_key_id" "secret_access_key" -}}
    {{- if $backup.sessionToken }}{{ $entries = append $entries "session_token" }}{{ end -}}
  {{- end -}}
  {{- if $backup.encrypt }}{{ $entries = append $entries "encryption_secret" }}{{ end -}}
  {{- if $backup.privateCa }}{{ $entries = append $entries "ca.crt" }}{{ end -}}
{{- end -}}
{{ toJson $entries }}
{{- end -}}

{{/* A label's value has at most 63 of these characters, and begins and ends with a letter or digit. */}}
{{- define "rejoin.labelValue" -}}
{{ regexReplaceAll "[^-_.A-Za-z0-9]" . "_" | trunc 63 | trimAll "-_." | quote }}
{{- end -}}

{{- define "rejoin.selectorLabels" -}}
app.kubernetes.io/name: rejoin
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "rejoin.labels" -}}
{{ include "rejoin.selectorLabels" . }}
app.kubernetes.io/version: {{ include "rejoin.labelValue" .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ include "rejoin.labelValue" (printf "%s-%s" .Chart.Name .Chart.Version) }}
{{- end -}}

{{/* The PromQL label matchers for the series that this release's ServiceMonitor collects. */}}
{{- define "rejoin.seriesSelector" -}}
namespace='{{ .Release.Namespace }}',service='{{ include "rejoin.peersName" . }}'
{{- end -}}
