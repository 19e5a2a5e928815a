{{/* Translates the values into a node configuration, or into the options of join. */}}

{{/* The settings that both modes share. */}}
{{- define "synod.settings" -}}
# The founding members. Scaling does not change them.
members:
  {{- range until (int .Values.founders) }}
  {{ $.Release.Name }}-{{ . }}: {{ $.Release.Name }}-{{ . }}.{{ include "synod.domain" $ }}:8001
  {{- end }}
data: /data/node
{{- if .Values.tls.enabled }}
tls:
  mode: {{ .Values.tls.mode }}
  certFile: /tls/tls.crt
  keyFile: /tls/tls.key
  caFile: /tls/ca.crt
  {{- if .Values.tls.serverSecretName }}
  serverCertFile: /server-tls/tls.crt
  serverKeyFile: /server-tls/tls.key
  {{- end }}
{{- end }}
{{- if .Values.backup.url }}
backup:
  folder: {{ quote .Values.backup.url }}
  {{- pick .Values.backup "everyMs" "keep" "momentsMs" | toYaml | nindent 2 }}
  {{- with .Values.backup.recipients }}
  encryption: { recipients: {{ toJson . }} }
  {{- else }}
  encryption: false
  {{- end }}
{{- end }}
{{- with omit .Values.config "shop" }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The pods beyond the founders, as entries of a YAML flow mapping. A restore must wait for them too. */}}
{{- define "synod.later" }}
{{- range untilStep (int .Values.founders) (include "synod.replicas" . | int) 1 }}
{{- printf "%s-%d: %s-%d.%s:8001, " $.Release.Name . $.Release.Name . (include "synod.domain" $) }}
{{- end }}
{{- end }}

{{/* The start script adds node and later. */}}
{{- define "synod.nodeConfig" -}}
cluster: {{ include "synod.cluster" . | quote }}
listen: 0.0.0.0:8001
shop: {{ .Values.config.shop | default false }}
secretFile: /secrets/{{ .Values.secret.clusterKey }}
{{- with .Values.secret.acceptedKey }}
acceptedSecretFile: /secrets/{{ . }}
{{- end }}
access:
  requireToken: true
  {{- with .Values.secret.accessKey }}
  tokenFile: /secrets/{{ . }}
  {{- end }}
{{ include "synod.settings" . }}
{{- end }}

{{/* Where empty volumes get their data. A backup folder is never automatic, because an empty one fails the first start. */}}
{{- define "synod.restoreSource" }}
{{- with .Values }}{{ .restore.url | default (and .restore.auto (hasPrefix "s3://" .backup.url) .backup.url) | default "" }}{{ end }}
{{- end }}

{{/* The flags of `synod node` and the options of join have the same names. */}}
{{- define "synod.restore" }}
{{- $source := include "synod.restoreSource" . }}
{{- with and $source .Values.restore }}
{{- $identity := and .identitySecret "/restore/identity" }}
{{- range $option, $value := dict "restore" $source "at" .at "timeline" .timeline "identity" $identity "drill" .drill }}
{{- if $value }}
{{ $option }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Kubernetes expands $(POD_NAME). */}}
{{- define "synod.joinOptions" -}}
name: $(POD_NAME)
address: $(POD_NAME).{{ include "synod.domain" . }}:8001
later: { {{ include "synod.later" . }} }
{{ include "synod.restore" . }}
{{ include "synod.settings" . }}
{{- end }}

{{/* Rejects the combinations that values.schema.json could not explain. */}}
{{- define "synod.validate" }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" .Release.Name) }}
{{- fail "the release name is used in DNS names: use up to 52 lower-case letters, digits and '-', starting with a letter" }}
{{- end }}
{{- if eq (include "synod.service" .) .Release.Name }}
{{- fail "service.name must differ from the release name, which the headless Service uses" }}
{{- end }}
{{- with .Values }}
{{- if lt (include "synod.replicas" $ | int) (int .founders) }}
{{- fail "replicas must be at least founders; for a new cluster with one node, set founders to 1" }}
{{- end }}
{{- if and .backup.url (not .backup.recipients) (not .backup.allowPlaintext) }}
{{- fail "backups would not be encrypted: set backup.recipients, or backup.allowPlaintext" }}
{{- end }}
{{- if and (or .restore.at .restore.timeline .restore.drill) (not (include "synod.restoreSource" $)) }}
{{- fail "restore.at, restore.timeline and restore.drill require restore.url, or restore.auto and a bucket in backup.url" }}
{{- end }}
{{- if and .restore.identitySecret (not .restore.url) (not .restore.auto) }}
{{- fail "restore.identitySecret requires restore.url or restore.auto" }}
{{- end }}
{{- if and (hasPrefix "/" .backup.url) (not .extraVolumeMounts) }}
{{- fail "backup.url is a path: mount a shared volume there with extraVolumes and extraVolumeMounts" }}
{{- end }}
{{- if and (not .tls.enabled) (or .tls.secretName .tls.issuerRef .tls.serverSecretName) }}
{{- fail "a certificate is configured, but tls.enabled is false" }}
{{- end }}
{{- if eq .mode "application" }}
{{- if or (eq .image.repository "synod") (not (or .image.tag .image.digest)) }}
{{- fail "an application needs its own image: set image.repository, and image.tag or image.digest" }}
{{- end }}
{{- if .secret.accessKey }}
{{- fail "an application has no shared access token: remove secret.accessKey, and create named tokens" }}
{{- end }}
{{- else if .command }}
{{- fail "command requires mode: application" }}
{{- end }}
{{- if hasKey .podLabels "app" }}
{{- fail "podLabels must not contain app, which selects the pods" }}
{{- end }}
{{- if .config.begin }}
{{- fail "config.begin would apply to every restart, which can cause split brain" }}
{{- end }}
{{- $managed := list "cluster" "node" "name" "listen" "address" "members" "later" "data" "access" "tls" "backup" }}
{{- range concat $managed (list "restore" "at" "timeline" "identity" "drill" "secret" "secretFile" "acceptedSecret" "acceptedSecretFile") }}
{{- if hasKey $.Values.config . }}
{{- fail (printf "remove config.%s: the chart derives it from its other values" .) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
