# Scrapes every process and evaluates the alert rules. Write your own addresses in place of these.
global: { scrape_interval: 15s, evaluation_interval: 15s }
rule_files: [alerts.yaml]
# An alert reaches a person only through an Alertmanager:
# alerting: { alertmanagers: [{ static_configs: [{ targets: ["127.0.0.1:9093"] }] }] }
scrape_configs:
  # The rules know these two names.
  - job_name: reservation-api
    static_configs: [{ targets: ["127.0.0.1:8000"] }]
  # Only if `jobs --listen 127.0.0.1:9000` runs. Without it, remove these lines.
  - job_name: reservation-jobs
    static_configs: [{ targets: ["127.0.0.1:9000"] }]
