# SPDX-License-Identifier: Apache-2.0
# Scrapes each node at its http.listen address. The alerts rely on the job name.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yaml

scrape_configs:
  - job_name: stele
    metrics_path: /metrics
    static_configs:
      - targets:
          - 127.0.0.1:7402
          - 127.0.0.1:7412
          - 127.0.0.1:7422
