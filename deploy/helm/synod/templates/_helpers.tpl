{{/* Names, addresses, and the parts that nodes and the dashboard have in common. */}}

{{- define "synod.cluster" }}{{ .Values.clusterName | default .Release.Name }}{{ end }}
{{- define "synod.replicas" }}{{ .Values.replicas | default .Values.founders }}{{ end }}
{{- define "synod.secret" }}{{ .Values.secret.name | default .Release.Name }}{{ end }}
{{- define "synod.tlsSecret" }}{{ .Values.tls.secretName | default (print .Release.Name "-tls") }}{{ end }}
{{- define "synod.service" }}{{ .Values.service.name | default (print .Release.Name "-client") }}{{ end }}
{{- define "synod.path" }}{{ if eq .Values.mode "application" }}/_synod{{ end }}{{ end }}

{{/* The domain of the pods. A wildcard certificate cannot cover the short form. */}}
{{- define "synod.domain" }}
{{- .Release.Name }}{{ if .Values.tls.enabled }}.{{ .Release.Namespace }}.svc{{ end }}
{{- end }}

{{/* The scheme that every pod accepts. During the rollout of the mode allow, some pods have no certificate yet. */}}
{{- define "synod.scheme" }}
{{- and .Values.tls.enabled (ne .Values.tls.mode "allow") | ternary "https" "http" }}
{{- end }}

{{- define "synod.labels" -}}
app.kubernetes.io/name: synod
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The common fields of a pod. */}}
{{- define "synod.pod" -}}
serviceAccountName: {{ .Values.serviceAccount.name | default .Release.Name | quote }}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ dict $field $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{/* The common fields of a container. */}}
{{- define "synod.container" -}}
{{- $image := .Values.image -}}
image: "{{ $image.repository }}{{ with $image.digest }}@{{ . }}{{ else }}:{{ $image.tag | default .Chart.AppVersion }}{{ end }}"
imagePullPolicy: {{ $image.pullPolicy }}
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{- define "synod.env" -}}
# Commands in the pod find the token of its server here.
- { name: HOME, value: /tmp }
{{- if .Values.tls.enabled }}
- { name: SYNOD_CA_FILE, value: /tls/ca.crt }
{{- end }}
{{- end }}

{{- define "synod.mounts" -}}
- { name: data, mountPath: /data }
- { name: tmp, mountPath: /tmp }
- { name: secrets, mountPath: /secrets, readOnly: true }
{{- if .Values.tls.enabled }}
- { name: tls, mountPath: /tls, readOnly: true }
{{- end }}
{{- end }}

{{- define "synod.volumes" -}}
- { name: tmp, emptyDir: {} }
- { name: secrets, secret: { secretName: {{ include "synod.secret" . | quote }} } }
{{- if .Values.tls.enabled }}
- { name: tls, secret: { secretName: {{ include "synod.tlsSecret" . | quote }} } }
{{- end }}
{{- end }}
