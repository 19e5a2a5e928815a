{{- if .Values.dashboard.enabled }}
{{- $name := print .Release.Name "-dashboard" }}
{{- $nodes := list }}
{{- range $address := (include "synod.settings" . | fromYaml).members }}
{{- $nodes = append $nodes (print (include "synod.scheme" $) "://" $address (include "synod.path" $)) }}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  replicas: 1
  selector: { matchLabels: { app: {{ $name }} } }
  template:
    metadata:
      labels: {{- merge (dict "app" $name) .Values.podLabels (include "synod.labels" . | fromYaml) | toYaml | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "synod.pod" . | nindent 6 }}
      containers:
        - name: dashboard
          {{- include "synod.container" . | nindent 10 }}
          # Standard output has an operator's sign-in link, which must not reach the cluster's logs.
          command: [sh, -c, 'exec synod dashboard "$@" > /dev/null', synod]
          args:
            - --nodes={{ join "," $nodes }}
            - --host=0.0.0.0
            - --port=8000
            - --data=/data/dashboard
            - --secret-file=/secrets/{{ .Values.secret.clusterKey }}
            {{- with .Values.secret.acceptedKey }}
            - --accepted-secret-file=/secrets/{{ . }}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - --cert-file=/tls/tls.crt
            - --key-file=/tls/tls.key
            - --tls-mode={{ .Values.tls.mode }}
            {{- end }}
          env: {{- include "synod.env" . | nindent 12 }}
          ports: [{ name: http, containerPort: 8000 }]
          readinessProbe: { tcpSocket: { port: http } }
          resources: {{- toYaml .Values.dashboard.resources | nindent 12 }}
          volumeMounts: {{- include "synod.mounts" . | nindent 12 }}
      volumes:
        - { name: data, emptyDir: { sizeLimit: 2Gi } }
        {{- include "synod.volumes" . | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  selector: { app: {{ $name }} }
  ports: [{ name: {{ include "synod.scheme" . }}, port: 8000 }]
{{- end }}
