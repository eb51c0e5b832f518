# An example that sends alerts by mail: critical ones at once, the others after five minutes.
# Start Alertmanager with a password, so that no web page can silence the alerts: runbooks/monitoring.md.
global:
  smtp_smarthost: mail.example.org:587
  smtp_from: tallyvault@example.org
  smtp_auth_username: tallyvault@example.org
  smtp_auth_password_file: /etc/prometheus/smtp-password

route:
  receiver: mail
  group_by: [alertname]
  group_wait: 5m
  repeat_interval: 12h
  routes:
    # Watchdog always fires. Send it to a service that reports when it stops.
    - matchers: [alertname = Watchdog]
      receiver: nobody
    - matchers: [severity = critical]
      receiver: mail
      group_wait: 5s
      group_interval: 1m
      repeat_interval: 1h

inhibit_rules:
  # Without a node that answers, alerts about conditions end although nothing is solved. Do not report that.
  - source_matchers: [alertname = NoNodeAnswers]
    target_matchers: [condition != ""]

receivers:
  - name: nobody
  - name: mail
    email_configs:
      - to: ann@example.org
        send_resolved: true
