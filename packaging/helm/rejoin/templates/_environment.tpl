{{/* The node's whole configuration. It does not depend on `replicas`, so scaling restarts no pod. */}}
{{- define "rejoin.environment" -}}
{{- $values := .Values -}}
{{- $peers := include "rejoin.peersName" . -}}
{{- $domain := printf "%s.svc.%s" .Release.Namespace $values.clusterDomain -}}

{{- $hosts := $values.http.hosts -}}
{{- range $service := list (include "rejoin.name" .) (printf "$(POD_NAME).%s" $peers) -}}
  {{- $hosts = append $hosts $service -}}
  {{- range list $.Release.Namespace (printf "%s.svc" $.Release.Namespace) $domain -}}
    {{- $hosts = append $hosts (printf "%s.%s" $service .) -}}
  {{- end -}}
{{- end -}}

{{- $rules := list -}}
{{- range $values.access -}}
  {{- $rules = append $rules (merge (dict "token_file" (printf "/etc/rejoin/secrets/%s.token" .name)) .) -}}
{{- end -}}

{{- $keys := dict
  "NAME" (printf "%s-$(POD_NAME)" $values.region)
  "CLUSTER" $values.cluster
  "DIRECTORY" "/var/lib/rejoin/data"
  "KEY_FILE" "/etc/rejoin/secrets/cluster.key"
  "LISTEN" ":7000"
  "OVERLAY_REGION" $values.region
  "OVERLAY_DISCOVER" (prepend $values.link (printf "%s.%s:7000" $peers $domain) | toJson)
  "OVERLAY_LEAVE_AFTER_MS" (printf "%ds" (int $values.shutdown.leaveAfterSeconds))
  "SHUTDOWN_DELAY_MS" (printf "%ds" (int $values.shutdown.delaySeconds))
  "SHUTDOWN_TIMEOUT_MS" (printf "%ds" (int $values.shutdown.timeoutSeconds))
  "HTTP_LISTEN" ":7080"
  "HTTP_HOSTS" (toJson $hosts)
  "HTTP_ORIGINS" (toJson $values.http.origins)
  "METRICS_LISTEN" ":9464"
  "SPACES" (toJson $values.spaces)
  "ACCESS" (toJson $rules)
  "MEMORY_MAX" $values.memoryMax
  "LOG_LEVEL" $values.logLevel
  "LOG_FORMAT" $values.logFormat
-}}
{{- with $values.expose.domain -}}
  {{- $_ := set $keys "OVERLAY_ADVERTISE" (printf "$(POD_NAME).%s:7000" .) -}}
{{- end -}}
{{- if $values.redis.enabled -}}
  {{- $_ := set $keys "REDIS_LISTEN" ":6379" -}}
  {{- $_ := set $keys "REDIS_DATABASES" (toJson $values.redis.databases) -}}
{{- end -}}
{{- range ternary (list "HTTP" "REDIS") (list "HTTP") $values.redis.enabled -}}
  {{- if $values.tls.secretName -}}
    {{- $_ := set $keys (printf "%s_CERTIFICATE_FILE" .) "/etc/rejoin/tls/tls.crt" -}}
    {{- $_ := set $keys (printf "%s_KEY_FILE" .) "/etc/rejoin/tls/tls.key" -}}
  {{- else -}}
    {{- $_ := set $keys (printf "%s_PLAINTEXT" .) "true" -}}
  {{- end -}}
{{- end -}}

{{- $backup := $values.backup -}}
{{- $entries := include "rejoin.backupEntries" . | fromJsonArray -}}
{{- if or $backup.url $backup.seedUrl -}}
  {{- $_ := merge $keys (dict
    "BACKUP_ENDPOINT" $backup.endpoint
    "BACKUP_REGION" $backup.region
    "BACKUP_VIRTUAL_HOSTED" (toJson $backup.virtualHosted)
    "BACKUP_SCHEDULED" (toJson $backup.scheduled)
    "BACKUP_EVERY_MS" $backup.every
    "BACKUP_KEEP_MS" $backup.keep
    "BACKUP_INCREMENTS_MAX" (toJson $backup.incrementsMax)
    "BACKUP_RETRY_FOR_MS" $backup.retryFor
    "BACKUP_SEED_ANY_AGE" (toJson $backup.seedAnyAge)
  ) -}}
  {{- with $backup.url }}{{ $_ := set $keys "BACKUP_URL" . }}{{ end -}}
  {{- with $backup.seedUrl }}{{ $_ := set $keys "BACKUP_SEED_URL" . }}{{ end -}}
  {{- with $backup.proxy }}{{ $_ := set $keys "BACKUP_PROXY" . }}{{ end -}}
  {{- with $backup.stsEndpoint }}{{ $_ := set $keys "BACKUP_STS_ENDPOINT" . }}{{ end -}}
  {{- if $backup.roleArn -}}
    {{- $_ := set $keys "BACKUP_ROLE_ARN" $backup.roleArn -}}
    {{- $_ := set $keys "BACKUP_WEB_IDENTITY_TOKEN_FILE" "/etc/rejoin/identity/token" -}}
  {{- end -}}
  {{- if or $backup.webIdentity $backup.roleArn }}{{ $_ := set $keys "BACKUP_WEB_IDENTITY" "true" }}{{ end -}}
  {{- range $entries -}}
    {{- $_ := set $keys (printf "BACKUP_%s_FILE" (trimSuffix ".crt" . | upper)) (printf "/etc/rejoin/backup/%s" .) -}}
  {{- end -}}
{{- end -}}

{{- range $values.extraEnv -}}
  {{- if hasPrefix "REJOIN_" .name }}{{ $_ := unset $keys (trimPrefix "REJOIN_" .name) }}{{ end -}}
{{- end -}}

- name: POD_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
{{- range $key, $value := $keys }}
- name: REJOIN_{{ $key }}
  value: {{ $value | quote }}
{{- end }}
{{- /* A mounted entry cannot be optional. Without backup.sessionToken, it is read once at startup. */}}
{{- if and (has "access_key_id" $entries) (not $backup.sessionToken) }}
- name: REJOIN_BACKUP_SESSION_TOKEN
  valueFrom:
    secretKeyRef:
      name: {{ include "rejoin.backupSecretName" . }}
      key: session_token
      optional: true
{{- end }}
{{- with $values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end -}}
