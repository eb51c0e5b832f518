// Package prometheus has alert rules, and examples of a scrape configuration and of an Alertmanager.
//
// tallyvault.rules.yml and runbooks/observability_map.md are made from the table of package
// conditions. The map also names metrics that the dashboards in deploy/grafana show:
//
//	go test ./deploy/prometheus -update
//
// observe.sh starts a Prometheus with these rules beside the demo's cluster ("make observe").
//
// The system tests (go test -tags system) let promtool raise and clear every alert.
package prometheus
