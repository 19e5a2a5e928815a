{{/*
With podManagementPolicy: Parallel, the StatefulSet controller replaces pods from the highest number down. It ignores the
state of lower-numbered pods and the PodDisruptionBudget. OrderedReady would wait for them, but it cannot start a cluster,
because the first pod is not ready without the others.
*/}}

{{/* The cluster-wide name of the release's admission policies. Empty if there are none. */}}
{{- define "synod.rolloutPolicy" }}
{{- if and .Values.rolloutPolicy (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- printf "synod-rollout.%s.%s" .Release.Namespace .Release.Name }}
{{- end }}
{{- end }}

{{/* Takes a pod, which may be missing. The result is empty unless the pod is ready and is not being deleted. */}}
{{- define "synod.isUp" }}
{{- range dig "status" "conditions" list . }}
{{- if and (eq .type "Ready") (eq .status "True") (not $.metadata.deletionTimestamp) }}true{{ end }}
{{- end }}
{{- end }}

{{/*
Rejects an upgrade that would stop a ready pod while another is down, unless the admission policies hold the rollout.
Policies that this upgrade creates do not count, because they take effect after the controller has deleted a pod.
*/}}
{{- define "synod.checkRollout" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $recorded := .metadata.annotations | default dict }}
{{- $policy := include "synod.rolloutPolicy" $ }}
{{- $isGuarded := and $policy (eq $policy (get $recorded "synod/rollout-policy")) }}
{{- $isChanged := ne (include "synod.podTemplate" $ | sha256sum) (get $recorded "checksum/pod") }}
{{- /* A pod that is being deleted can count as ready, but never as updated. */}}
{{- $count := int .spec.replicas }}
{{- $updated := int .status.updatedReplicas }}
{{- $isSettled := and (eq $count (int .status.readyReplicas)) (eq $count $updated) }}
{{- $startsRollout := and $isChanged (eq .spec.updateStrategy.type "RollingUpdate") }}
{{- if and $startsRollout (not $isGuarded) (not $isSettled) }}
{{- $partition := dig "rollingUpdate" "partition" 0 .spec.updateStrategy | int }}
{{- $down := list }}
{{- range min $count (include "synod.replicas" $) | int | until }}
{{- $pod := printf "%s-%d" $.Release.Name . }}
{{- if not (lookup "v1" "Pod" $.Release.Namespace $pod | include "synod.isUp") }}
{{- $down = append $down $pod }}
{{- else if and $down (ge . $partition) }}
{{- $cause := printf "this upgrade would stop %s while %s is not ready, and could lose the quorum. Nothing was changed." $pod (first $down) }}
{{- fail (print $cause " Retry when all pods are ready. If a pod needs the new values, see docs/how-to/kubernetes.md#upgrade-while-a-pod-is-down") }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
