{{- $name := .Release.Name -}}
# Headless Service: pods must resolve each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports: [{ name: {{ ternary "tcp" "http" .Values.tls.enabled }}, port: 8001 }]
---
# Client Service: routes to any ready node.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "synod.service" . }}
  labels: {{- include "synod.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  {{- end }}
  selector: { app: {{ $name }} }
  ports:
    {{- if not (and .Values.tls.enabled (eq .Values.tls.mode "require")) }}
    - { name: http, port: 80, targetPort: http }
    {{- end }}
    {{- if .Values.tls.enabled }}
    - { name: https, port: 443, targetPort: http }
    {{- end }}
{{- if .Values.networkPolicy.enabled }}
{{- $pods := printf "{ matchExpressions: [{ key: app, operator: In, values: [%s, %s-dashboard] }] }" $name $name }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  podSelector: {{ $pods }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {{ $pods }}
        {{- with .Values.networkPolicy.from }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
{{- if .Values.tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  secretName: {{ include "synod.tlsSecret" . | quote }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  commonName: {{ include "synod.service" . }}
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  # For `kubectl exec` and `kubectl port-forward`.
  ipAddresses: [127.0.0.1]
  dnsNames:
    - localhost
    - "*.{{ include "synod.domain" . }}"
    - {{ include "synod.service" . }}
    {{- range list "" ".svc" ".svc.cluster.local" }}
    - {{ include "synod.service" $ }}.{{ $.Release.Namespace }}{{ . }}
    {{- end }}
    {{- with .Values.tls.extraNames }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
