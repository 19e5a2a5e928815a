{{- define "synod.scrape" -}}
scrapeInterval: {{ .Values.monitoring.interval }}
scheme: {{ include "synod.scheme" . | upper }}
authorization:
  credentials: { name: {{ include "synod.secret" . | quote }}, key: {{ quote .Values.secret.metricsKey }} }
{{- if .Values.tls.enabled }}
tlsConfig:
  ca: { secret: { name: {{ include "synod.tlsSecret" . | quote }}, key: ca.crt } }
  # All pods share one certificate.
  serverName: {{ .Release.Name }}-0.{{ include "synod.domain" . }}
{{- end }}
{{- end }}

{{- if .Values.monitoring.enabled }}
{{- $name := .Release.Name }}
{{- $labels := merge dict .Values.monitoring.labels (include "synod.labels" . | fromYaml) | toJson }}
{{- $cluster := printf "cluster: %q, namespace: %q" (include "synod.cluster" .) .Release.Namespace -}}
# The targets are static: pod discovery would omit a pod that cannot be scheduled, and NodeDown would not fire.
apiVersion: monitoring.coreos.com/v1alpha1
kind: ScrapeConfig
metadata: { name: {{ $name }}, labels: {{ $labels }} }
spec:
  {{- include "synod.scrape" . | nindent 2 }}
  metricsPath: {{ include "synod.path" . }}/metrics
  staticConfigs:
    {{- range until (include "synod.replicas" . | int) }}
    - targets: ["{{ $name }}-{{ . }}.{{ $name }}.{{ $.Release.Namespace }}.svc:8001"]
      labels: { job: synod, {{ $cluster }}, node: {{ $name }}-{{ . }} }
    {{- end }}
{{- if .Values.dashboard.enabled }}
---
apiVersion: monitoring.coreos.com/v1alpha1
kind: ScrapeConfig
metadata: { name: {{ $name }}-dashboard, labels: {{ $labels }} }
spec:
  {{- include "synod.scrape" . | nindent 2 }}
  metricsPath: /metrics
  staticConfigs:
    - targets: ["{{ $name }}-dashboard.{{ .Release.Namespace }}.svc:8000"]
      labels: { job: synod-dashboard, {{ $cluster }} }
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: { name: {{ $name }}, labels: {{ $labels }} }
spec: {{- .Files.Get "files/alerts.yml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}
