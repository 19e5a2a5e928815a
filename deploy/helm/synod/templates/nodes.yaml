{{- include "synod.validate" . }}
{{- include "synod.checkRollout" . }}
{{- $name := .Release.Name }}
{{- $isCluster := eq .Values.mode "cluster" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
  annotations:
    checksum/pod: {{ include "synod.podTemplate" . | sha256sum | quote }}
    {{- with include "synod.rolloutPolicy" . }}
    synod/rollout-policy: {{ . }}
    {{- end }}
spec:
  serviceName: {{ $name }}
  replicas: {{ include "synod.replicas" . }}
  # Bootstrap requires all founding members to be running.
  podManagementPolicy: Parallel
  # A new pod has a new IP address. Outlast the DNS cache before the next pod is replaced.
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector: { matchLabels: { app: {{ $name }} } }
  template: {{- include "synod.podTemplate" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .Values.storage.size }} } }
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: {{ $name }} } }
{{- if $isCluster }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
data:
  node.yaml: | {{- include "synod.nodeConfig" . | nindent 4 }}
{{- end }}
{{- if not .Values.serviceAccount.name }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
{{- end }}
