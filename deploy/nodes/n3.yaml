# One of three nodes on separate hosts or containers. See docs/reference/configuration.md.
cluster: shop
node: n3
listen: 0.0.0.0:8001
members: { n1: "n1:8001", n2: "n2:8001", n3: "n3:8001" }
data: /data
secretFile: /run/secrets/cluster
access: { tokenFile: /run/secrets/access, requireToken: true }
# On separate hosts, add TLS. compose.yaml allows plaintext with SYNOD_ALLOW_PLAINTEXT instead.
# tls: { certFile: node.crt, keyFile: node.key, caFile: ca.crt }
statusPage: http://127.0.0.1:8000
