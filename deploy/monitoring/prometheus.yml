# Scrapes the three priests that `parliament up --priests 3` starts on this machine:
#
#   prometheus --config.file=deploy/monitoring/prometheus.yml --web.listen-address=127.0.0.1:9090
#
# Give each parliament a job of its own, with `paxon` in its name. docs/operations/MONITORING.md has the rest.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: paxon
    static_configs:
      - targets: ["127.0.0.1:4701", "127.0.0.1:4702", "127.0.0.1:4703"]
