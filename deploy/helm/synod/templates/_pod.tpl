{{/* The pod of a node. Any change to the result starts a rollout. */}}
{{- define "synod.podTemplate" }}
{{- $name := .Release.Name }}
{{- $isCluster := eq .Values.mode "cluster" }}
{{- $probe := printf "port: http, scheme: %s, path: %s" (ternary "HTTPS" "HTTP" .Values.tls.enabled) (include "synod.path" .) -}}
metadata:
  labels: {{- merge (dict "app" $name) .Values.podLabels (include "synod.labels" . | fromYaml) | toYaml | nindent 4 }}
  annotations:
    checksum/config: {{ include "synod.nodeConfig" . | sha256sum | quote }}
    {{- with include "synod.rolloutPolicy" . }}
    synod/rollout-policy: {{ . }}
    {{- end }}
    {{- with .Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- include "synod.pod" . | nindent 2 }}
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  {{- if or .Values.separateMachines .Values.nodeAffinity }}
  affinity:
    {{- with .Values.nodeAffinity }}
    nodeAffinity: {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- if .Values.separateMachines }}
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: { matchLabels: { app: {{ $name }} } }
    {{- end }}
  {{- end }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: {{ ternary "topology.kubernetes.io/zone" "kubernetes.io/hostname" .Values.separateMachines }}
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: { matchLabels: { app: {{ $name }} } }
  containers:
    - name: node
      {{- include "synod.container" . | nindent 6 }}
      {{- if $isCluster }}
      # A pod from `kubectl scale` is not listed, so it adds itself.
      command:
        - sh
        - -ec
        - |
          later="{{ include "synod.later" . }}"
          [ "${HOSTNAME##*-}" -lt {{ include "synod.replicas" . }} ] || later="$later$HOSTNAME: $HOSTNAME.{{ include "synod.domain" . }}:8001"
          { cat /config/node.yaml; echo; echo "node: $HOSTNAME"; echo "later: { $later }"; } > /tmp/node.yaml
          exec synod node --config /tmp/node.yaml "$@"
        - synod
      {{- if include "synod.restoreSource" . }}
      args:
        {{- range $option, $value := omit (include "synod.restore" . | fromYaml) "drill" }}
        - {{ printf "--%s=%s" $option $value | quote }}
        {{- end }}
        {{- if .Values.restore.drill }}
        - --drill
        {{- end }}
      {{- end }}
      {{- else if .Values.command }}
      command: {{ toJson .Values.command }}
      {{- end }}
      env:
        {{- include "synod.env" . | nindent 8 }}
        {{- if not $isCluster }}
        - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: HOST, value: 0.0.0.0 }
        - { name: PORT, value: "8001" }
        - name: SYNOD_OPTIONS
          value: {{ include "synod.joinOptions" . | fromYaml | toJson | quote }}
        - { name: SYNOD_SECRET_FILE, value: /secrets/{{ .Values.secret.clusterKey }} }
        {{- with .Values.secret.acceptedKey }}
        - { name: SYNOD_ACCEPTED_SECRET_FILE, value: /secrets/{{ . }} }
        {{- end }}
        {{- end }}
        {{- if not .Values.tls.enabled }}
        - { name: SYNOD_ALLOW_PLAINTEXT, value: "true" }
        {{- end }}
        {{- with .Values.heapMiB }}
        - { name: NODE_OPTIONS, value: "--max-old-space-size={{ . }} --max-semi-space-size=16" }
        {{- end }}
        {{- with .Values.objectStorage.region }}
        - { name: AWS_REGION, value: {{ quote . }} }
        {{- end }}
        {{- with .Values.objectStorage.endpoint }}
        - { name: AWS_ENDPOINT_URL_S3, value: {{ quote . }} }
        {{- end }}
        {{- with .Values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- if or .Values.objectStorage.credentialsSecret .Values.extraEnvFrom }}
      envFrom:
        {{- with .Values.objectStorage.credentialsSecret }}
        - secretRef: { name: {{ quote . }} }
        {{- end }}
        {{- with .Values.extraEnvFrom }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
      ports: [{ name: http, containerPort: 8001 }]
      # Keep serving until Services have stopped routing to this pod.
      lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
      startupProbe:
        httpGet: { {{ $probe }}/healthz }
        periodSeconds: 1
        timeoutSeconds: 5
        failureThreshold: {{ int .Values.startupSeconds }}
      livenessProbe:
        httpGet: { {{ $probe }}/healthz }
        timeoutSeconds: 5
      readinessProbe:
        httpGet: { {{ $probe }}/readyz }
        periodSeconds: 2
        timeoutSeconds: 5
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        {{- include "synod.mounts" . | nindent 8 }}
        {{- if $isCluster }}
        - { name: config, mountPath: /config, readOnly: true }
        {{- end }}
        {{- if .Values.tls.serverSecretName }}
        - { name: server-tls, mountPath: /server-tls, readOnly: true }
        {{- end }}
        {{- if .Values.restore.identitySecret }}
        - { name: restore, mountPath: /restore, readOnly: true }
        {{- end }}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    {{- include "synod.volumes" . | nindent 4 }}
    {{- if $isCluster }}
    - { name: config, configMap: { name: {{ $name }} } }
    {{- end }}
    {{- with .Values.tls.serverSecretName }}
    - { name: server-tls, secret: { secretName: {{ quote . }} } }
    {{- end }}
    {{- with .Values.restore.identitySecret }}
    - { name: restore, secret: { secretName: {{ quote . }}, optional: true } }
    {{- end }}
    {{- with .Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
