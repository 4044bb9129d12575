{{- $backupEntries := include "rejoin.backupEntries" . | fromJsonArray -}}
{{- $hasIdentityToken := and .Values.backup.roleArn (or .Values.backup.url .Values.backup.seedUrl) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "rejoin.name" . }}
  labels: {{- include "rejoin.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "rejoin.peersName" . }}
  podManagementPolicy: {{ .Values.podManagementPolicy | default "Parallel" }}
  minReadySeconds: {{ .Values.minReadySeconds }}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: {{ .Values.persistence.whenScaled }}
  selector:
    matchLabels: {{- include "rejoin.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "rejoin.selectorLabels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- with include "rejoin.serviceAccountName" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false  # they would define variables named REJOIN_*
      terminationGracePeriodSeconds: {{ add .Values.shutdown.delaySeconds .Values.shutdown.timeoutSeconds 5 }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- range $key, $value := pick .Values "priorityClassName" "nodeSelector" "affinity" "tolerations" }}
      {{- if $value }}
      {{- dict $key $value | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.spread.topologyKeys }}
      topologySpreadConstraints:
        {{- range . }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: {{ $.Values.spread.whenUnsatisfiable }}
          labelSelector:
            matchLabels: {{- include "rejoin.selectorLabels" $ | nindent 14 }}
        {{- end }}
      {{- end }}
      containers:
        - name: rejoin
          image: {{ include "rejoin.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/bin/rejoin, node]
          env: {{- include "rejoin.environment" . | nindent 12 }}
          ports:
            - {name: peer, containerPort: 7000}
            - {name: http, containerPort: 7080}
            - {name: metrics, containerPort: 9464}
            {{- if .Values.redis.enabled }}
            - {name: redis, containerPort: 6379}
            {{- end }}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: {{ div .Values.startupTimeoutSeconds 2 }}
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          terminationMessagePolicy: FallbackToLogsOnError
          # Without subPath, so that the kubelet updates the files when a Secret changes.
          volumeMounts:
            - {name: data, mountPath: /var/lib/rejoin}
            - {name: secrets, mountPath: /etc/rejoin/secrets, readOnly: true}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /etc/rejoin/tls, readOnly: true}
            {{- end }}
            {{- if $backupEntries }}
            - {name: backup, mountPath: /etc/rejoin/backup, readOnly: true}
            {{- end }}
            {{- if $hasIdentityToken }}
            - {name: identity, mountPath: /etc/rejoin/identity, readOnly: true}
            {{- end }}
      # The entries are listed so that a pod reports a missing one by name. Mode 288 is 0440.
      volumes:
        - name: secrets
          secret:
            secretName: {{ include "rejoin.secretName" . }}
            defaultMode: 288
            items:
              - {key: cluster.key, path: cluster.key}
              {{- range .Values.access }}
              - {key: {{ .name }}.token, path: {{ .name }}.token}
              {{- end }}
        {{- with .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ . }}
            defaultMode: 288
        {{- end }}
        {{- if $backupEntries }}
        - name: backup
          secret:
            secretName: {{ include "rejoin.backupSecretName" . }}
            defaultMode: 288
            items:
              {{- range $backupEntries }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
        {{- end }}
        {{- if $hasIdentityToken }}
        - name: identity
          projected:
            defaultMode: 288
            sources:
              - serviceAccountToken: {path: token, audience: sts.amazonaws.com}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
