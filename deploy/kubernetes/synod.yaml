# Generated from ../helm/synod with values.yaml. See README.md.
---
# Source: synod/templates/nodes.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: synod
  labels:
    app.kubernetes.io/name: synod
    app.kubernetes.io/instance: "synod"
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: synod } }
---
# Source: synod/templates/nodes.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: synod
  labels:
    app.kubernetes.io/name: synod
    app.kubernetes.io/instance: "synod"
data:
  node.yaml: |
    cluster: "shop"
    listen: 0.0.0.0:8001
    shop: true
    secretFile: /secrets/cluster
    access:
      requireToken: true
      tokenFile: /secrets/access
    # The founding members. Scaling does not change them.
    members:
      synod-0: synod-0.synod:8001
      synod-1: synod-1.synod:8001
      synod-2: synod-2.synod:8001
    data: /data/node
---
# Source: synod/templates/network.yaml
# Headless Service: pods must resolve each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: synod
  labels:
    app.kubernetes.io/name: synod
    app.kubernetes.io/instance: "synod"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: synod }
  ports: [{ name: http, port: 8001 }]
---
# Source: synod/templates/network.yaml
# Client Service: routes to any ready node.
apiVersion: v1
kind: Service
metadata:
  name: shop
  labels:
    app.kubernetes.io/name: synod
    app.kubernetes.io/instance: "synod"
spec:
  selector: { app: synod }
  ports:
    - { name: http, port: 80, targetPort: http }
---
# Source: synod/templates/nodes.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: synod
  labels:
    app.kubernetes.io/name: synod
    app.kubernetes.io/instance: "synod"
  annotations:
    checksum/pod: "852e99c7730a35d9389f3c3fe079cce24039dc783038197d85b7fb29d9c55c57"
    synod/rollout-policy: synod-rollout.default.synod
spec:
  serviceName: synod
  replicas: 3
  # Bootstrap requires all founding members to be running.
  podManagementPolicy: Parallel
  # A new pod has a new IP address. Outlast the DNS cache before the next pod is replaced.
  minReadySeconds: 35
  selector: { matchLabels: { app: synod } }
  template:
    metadata:
      labels:
        app: synod
        app.kubernetes.io/instance: synod
        app.kubernetes.io/name: synod
      annotations:
        checksum/config: "53c7aa83294dc2ddcc6b2e180e2f88514dfb74cd3cee5ae86d245d5e2be11c8d"
        synod/rollout-policy: synod-rollout.default.synod
    spec:
      serviceAccountName: "default"
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: synod } }
      containers:
        - name: node
          image: "synod:0.9.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          # A pod from `kubectl scale` is not listed, so it adds itself.
          command:
            - sh
            - -ec
            - |
              later=""
              [ "${HOSTNAME##*-}" -lt 3 ] || later="$later$HOSTNAME: $HOSTNAME.synod:8001"
              { cat /config/node.yaml; echo; echo "node: $HOSTNAME"; echo "later: { $later }"; } > /tmp/node.yaml
              exec synod node --config /tmp/node.yaml "$@"
            - synod
          env:
            # Commands in the pod find the token of its server here.
            - { name: HOME, value: /tmp }
            - { name: SYNOD_ALLOW_PLAINTEXT, value: "true" }
          ports: [{ name: http, containerPort: 8001 }]
          # Keep serving until Services have stopped routing to this pod.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          startupProbe:
            httpGet: { port: http, scheme: HTTP, path: /healthz }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 3600
          livenessProbe:
            httpGet: { port: http, scheme: HTTP, path: /healthz }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { port: http, scheme: HTTP, path: /readyz }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 1Gi
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: config, mountPath: /config, readOnly: true }
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: secrets, secret: { secretName: "synod" } }
        - { name: config, configMap: { name: synod } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
