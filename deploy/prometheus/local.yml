# Scrapes a local cluster (`synod start`) on its default ports. Without an access token, local requests need none.
global: { scrape_interval: 5s, evaluation_interval: 5s }
rule_files: [alerts.yml]
scrape_configs:
  - job_name: synod
    # The dashboard lists the current members. While it is down, Prometheus keeps the last list.
    http_sd_configs:
      - url: http://127.0.0.1:8000/metrics/targets
        refresh_interval: 5s
  # The dashboard runs the consistency check.
  - job_name: synod-dashboard
    static_configs:
      - targets: ["127.0.0.1:8000"]
