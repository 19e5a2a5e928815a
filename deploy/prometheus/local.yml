# Scrapes a local cluster (`synod start` in this clone) on its default ports, with the token from its data folder.
global: { scrape_interval: 5s, evaluation_interval: 5s }
rule_files: [alerts.yml]
scrape_configs:
  - job_name: synod
    authorization: { credentials_file: ../../.synod/operator-token }
    # The dashboard lists the current members. While it is down, Prometheus keeps the last list.
    http_sd_configs:
      - url: http://127.0.0.1:8000/metrics/targets
        refresh_interval: 5s
        authorization: { credentials_file: ../../.synod/operator-token }
  # The dashboard runs the consistency check.
  - job_name: synod-dashboard
    authorization: { credentials_file: ../../.synod/operator-token }
    static_configs:
      - targets: ["127.0.0.1:8000"]
