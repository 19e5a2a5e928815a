# The chart's values for synod.yaml. They keep the names, layout and protocol of earlier manifests, so that
# `kubectl apply` upgrades a running cluster.
clusterName: shop
config: { shop: true }
secret: { accessKey: access }
service: { name: shop }
serviceAccount: { name: default }
tls: { enabled: false }
separateMachines: false
rolloutPolicy: true
