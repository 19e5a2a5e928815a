x-any: &any
  restart: unless-stopped
  # Docker's default, which Podman needs explicitly.
  stop_grace_period: 10s
# n1 builds the image for all Synod services.
x-synod: &synod
  <<: *any
  image: synod
  pull_policy: never
  secrets: [cluster, access, metrics]
x-node: &node
  <<: *synod
  # The nodes share a private network on one machine. On separate machines, configure tls instead.
  environment: { SYNOD_ALLOW_PLAINTEXT: "true" }
  healthcheck:
    # No spaces, because Podman would split the script at them.
    test: [CMD, node, -e, "fetch('http://127.0.0.1:8001/readyz').then(r=>process.exit(r.ok?0:1))"]
    interval: 10s
    timeout: 5s
    start_period: 1m
    start_interval: 1s

services:
  n1:
    <<: *node
    build: { context: .., dockerfile: deploy/Dockerfile }
    volumes: ["./nodes/n1.yaml:/config/node.yaml:ro", "n1:/data"]
  n2: { <<: *node, volumes: ["./nodes/n2.yaml:/config/node.yaml:ro", "n2:/data"] }
  n3: { <<: *node, volumes: ["./nodes/n3.yaml:/config/node.yaml:ro", "n3:/data"] }
  front:
    <<: *any
    image: nginx:1.30
    ports: ["127.0.0.1:8080:8080"]
    secrets: [access]
    volumes:
      - ./nginx.compose.conf.template:/synod.conf.template:ro
      - ./nginx.common.conf:/etc/nginx/synod/nginx.common.conf:ro
    command:
      - sh
      - -c
      - >-
        sed -e "s/\$${ACCESS_TOKEN}/$$(cat /run/secrets/access)/"
        -e "s/\$${NAMESERVER}/$$(sed -n 's/^nameserver //p' /etc/resolv.conf | head -n 1)/"
        /synod.conf.template > /etc/nginx/conf.d/default.conf
        && exec nginx -g 'daemon off;'
  # The dashboard also stores traces, and exports them to Jaeger.
  dashboard:
    <<: *synod
    ports: ["127.0.0.1:8000:8000"]
    command:
      - dashboard
      - --nodes=n1:8001,n2:8001,n3:8001
      - --secret-file=/run/secrets/cluster
      - --token-file=/run/secrets/access
      - --host=0.0.0.0
      - --data=/data
      - --jaeger=http://127.0.0.1:16686
    environment: { OTEL_EXPORTER_OTLP_ENDPOINT: "http://jaeger:4318" }
    volumes: ["dashboard:/data"]
  jaeger:
    <<: *any
    image: jaegertracing/jaeger:2.21.0
    # The Jaeger UI and its OTLP/HTTP receiver.
    ports: ["127.0.0.1:16686:16686", "127.0.0.1:4318:4318"]
  prometheus:
    <<: *any
    image: prom/prometheus:v3.14.0
    ports: ["127.0.0.1:9090:9090"]
    secrets: [metrics]
    command: ["--config.file=/etc/prometheus/compose.yml", "--storage.tsdb.path=/prometheus"]
    volumes: ["./prometheus:/etc/prometheus:ro", "prometheus:/prometheus"]
  grafana:
    <<: *any
    image: grafana/grafana:13.3.2
    ports: ["127.0.0.1:3000:3000"]
    secrets: [access]
    # Anonymous access is enabled because the port is published on loopback only.
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Editor
      GF_AUTH_BASIC_ENABLED: "false"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/boards/cluster.json
    volumes:
      - ./grafana/sources.yaml:/etc/grafana/provisioning/datasources/synod.yaml:ro
      - ./grafana/boards.yaml:/etc/grafana/provisioning/dashboards/synod.yaml:ro
      - ./grafana/cluster.json:/etc/grafana/boards/cluster.json:ro

volumes: { n1: {}, n2: {}, n3: {}, dashboard: {}, prometheus: {} }
secrets:
  cluster: { file: ./secrets/cluster }
  access: { file: ./secrets/access }
  metrics: { file: ./secrets/metrics }
