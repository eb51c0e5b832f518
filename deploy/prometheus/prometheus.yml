# An example for an operator who owns one node. Its metrics show the conditions of the whole committee.
# But when it is down, they show nothing, and only the alert NoNodeAnswers remains. So add other nodes
# if you can reach their ops addresses.
#
# With intervals of 1s, an alert fires within 10 s of its cause, and the figures need five times as much disk.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - tallyvault.rules.yml

scrape_configs:
  - job_name: tallyvault
    static_configs:
      - targets: ["127.0.0.1:9401"]
  # Add the ops addresses of the agents and gateways that you run. The alerts need these job names.
  - job_name: tallyvault-agent
    static_configs:
      - targets: [] # such as ["127.0.0.1:9501"]
  - job_name: tallyvault-gateway
    static_configs:
      - targets: [] # such as ["127.0.0.1:9601"]

# Start Prometheus with --web.cors.origin=none. Otherwise every web page in your browser can read it.
alerting:
  alertmanagers:
    - basic_auth: {username: prometheus, password_file: /etc/prometheus/alertmanager-password}
      static_configs:
        - targets: ["127.0.0.1:9093"]
