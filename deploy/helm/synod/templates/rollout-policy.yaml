{{- /*
The API server rejects the StatefulSet controller's deletion of a ready pod while another pod is down. The controller
retries, so the rollout continues when that pod is ready. See _rollout.tpl for the cause.

A policy reads one kind of resource, so there are two. The StatefulSet's status reveals pods that are missing or not ready,
but only the pods show that one of them is shutting down.

Helm keeps the policies: after the last policy that reads StatefulSets is deleted, the API server stops updating its cache
of them until it restarts. A policy has no effect unless an annotation names it.
*/}}
{{- $name := .Release.Name }}
{{- with $policy := include "synod.rolloutPolicy" . }}
{{- range $kind, $apiVersion := dict "StatefulSet" "apps/v1" "Pod" "v1" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}.{{ lower $kind }}
  labels: {{- include "synod.labels" $ | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  paramKind: { apiVersion: {{ $apiVersion }}, kind: {{ $kind }} }
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: { matchLabels: { app: {{ $name }} } }
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE], scope: Namespaced }
  matchConditions:
    - name: enabled
      expression: >-
        {{ eq $kind "Pod" | ternary "oldObject" "params" }}.metadata.?annotations[?'synod/rollout-policy'].orValue('') == '{{ $policy }}'
    # The controller's user name depends on the cluster. Unlike kubectl and the garbage collector, it omits this option.
    - name: deleted-by-controller
      expression: >-
        request.userInfo.username == 'system:serviceaccount:kube-system:statefulset-controller' ||
        !has(request.options.propagationPolicy)
    - name: pod-is-up
      expression: >-
        !has(oldObject.metadata.deletionTimestamp) && has(oldObject.status.conditions) &&
        oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True') &&
        !oldObject.status.conditions.exists(c, c.type == 'DisruptionTarget' && c.status == 'True')
    - name: same-statefulset
      expression: >-
        oldObject.metadata.?ownerReferences.orValue([]).exists(owner,
        {{- if eq $kind "Pod" }} owner in params.metadata.?ownerReferences.orValue([]))
        {{- else }} owner.uid == params.metadata.uid)
        {{- end }}
  variables:
    - { name: ordinal, expression: "int(oldObject.metadata.name.substring(size('{{ $name }}-')))" }
  validations:
    {{- if eq $kind "Pod" }}
    # The controller itself waits for higher-numbered pods, unless it is scaling down.
    - expression: >-
        !has(params.metadata.deletionTimestamp) ||
        int(params.metadata.name.substring(size('{{ $name }}-'))) >= variables.ordinal
      message: another pod is shutting down, so stopping this one could lose the quorum
    {{- else }}
    # The first condition permits scaling down.
    - expression: >-
        variables.ordinal >= params.spec.replicas ||
        [params.spec.replicas, params.status.replicas].all(count, params.status.?readyReplicas.orValue(0) >= count)
      message: another pod is not ready, so stopping this one could lose the quorum
    {{- end }}
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}.{{ lower $kind }}
  labels: {{- include "synod.labels" $ | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  policyName: {{ $policy }}.{{ lower $kind }}
  validationActions: [Deny]
  paramRef:
    {{- if eq $kind "Pod" }}
    selector: { matchLabels: { app: {{ $name }} } }
    {{- else }}
    name: {{ $name }}
    {{- end }}
    parameterNotFoundAction: Allow
{{- end }}
{{- end }}
