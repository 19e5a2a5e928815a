# Generated from ../helm/synod with values.yaml. See README.md.
---
# Source: synod/templates/rollout-policy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: synod-rollout.default.synod.pod
  labels:
    app.kubernetes.io/name: synod
    app.kubernetes.io/instance: "synod"
  annotations: { helm.sh/resource-policy: keep }
spec:
  paramKind: { apiVersion: v1, kind: Pod }
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: { matchLabels: { app: synod } }
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE], scope: Namespaced }
  matchConditions:
    - name: enabled
      expression: >-
        oldObject.metadata.?annotations[?'synod/rollout-policy'].orValue('') == 'synod-rollout.default.synod'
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
        oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner in params.metadata.?ownerReferences.orValue([]))
  variables:
    - { name: ordinal, expression: "int(oldObject.metadata.name.substring(size('synod-')))" }
  validations:
    # The controller itself waits for higher-numbered pods, unless it is scaling down.
    - expression: >-
        !has(params.metadata.deletionTimestamp) ||
        int(params.metadata.name.substring(size('synod-'))) >= variables.ordinal
      message: another pod is shutting down, so stopping this one could lose the quorum
      reason: Forbidden
---
# Source: synod/templates/rollout-policy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: synod-rollout.default.synod.statefulset
  labels:
    app.kubernetes.io/name: synod
    app.kubernetes.io/instance: "synod"
  annotations: { helm.sh/resource-policy: keep }
spec:
  paramKind: { apiVersion: apps/v1, kind: StatefulSet }
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: { matchLabels: { app: synod } }
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE], scope: Namespaced }
  matchConditions:
    - name: enabled
      expression: >-
        params.metadata.?annotations[?'synod/rollout-policy'].orValue('') == 'synod-rollout.default.synod'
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
        oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.uid == params.metadata.uid)
  variables:
    - { name: ordinal, expression: "int(oldObject.metadata.name.substring(size('synod-')))" }
  validations:
    # The first condition permits scaling down.
    - expression: >-
        variables.ordinal >= params.spec.replicas ||
        [params.spec.replicas, params.status.replicas].all(count, params.status.?readyReplicas.orValue(0) >= count)
      message: another pod is not ready, so stopping this one could lose the quorum
      reason: Forbidden
---
# Source: synod/templates/rollout-policy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: synod-rollout.default.synod.pod
  labels:
    app.kubernetes.io/name: synod
    app.kubernetes.io/instance: "synod"
  annotations: { helm.sh/resource-policy: keep }
spec:
  policyName: synod-rollout.default.synod.pod
  validationActions: [Deny]
  paramRef:
    selector: { matchLabels: { app: synod } }
    parameterNotFoundAction: Allow
---
# Source: synod/templates/rollout-policy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: synod-rollout.default.synod.statefulset
  labels:
    app.kubernetes.io/name: synod
    app.kubernetes.io/instance: "synod"
  annotations: { helm.sh/resource-policy: keep }
spec:
  policyName: synod-rollout.default.synod.statefulset
  validationActions: [Deny]
  paramRef:
    name: synod
    parameterNotFoundAction: Allow
