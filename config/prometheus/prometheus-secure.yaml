# SPDX-License-Identifier: Apache-2.0
# Scrapes a cluster that enforces authorization. Each node needs TLS, and an http.listen that Prometheus can
# reach. Prometheus needs a certificate and a role:
#   stele cert client prometheus
#   stele auth role set monitor 'read cluster'
#   stele auth grant monitor prometheus
# Put ca.crt, prometheus.crt and prometheus.key next to this file.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yaml

scrape_configs:
  # The alerts rely on this name.
  - job_name: stele
    scheme: https
    metrics_path: /metrics
    tls_config:
      ca_file: ca.crt
      cert_file: prometheus.crt
      key_file: prometheus.key
    # To use a token instead, remove cert_file and key_file, and add:
    # authorization: {credentials_file: prometheus.token}
    static_configs:
      # Each host must be in its node's certificate. On Kubernetes: stele-0.stele.NAMESPACE.svc:7402, and so on.
      - targets:
          - 10.0.0.1:7402
          - 10.0.0.2:7402
          - 10.0.0.3:7402
