global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: naru
    metrics_path: /v1/metrics
    authorization:
      credentials_file: /run/secrets/prometheus.token
    static_configs:
      - targets: ["naru1:8080", "naru2:8080", "naru3:8080"]
