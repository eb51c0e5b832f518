#!/usr/bin/env bash
# Starts Prometheus with the alert rules beside a demo cluster, until Ctrl-C:
#
#	deploy/prometheus/observe.sh [PROGRAM]
#
# PROGRAM is the tallyvault binary (bin/tallyvault). All files are in a temporary directory,
# which is deleted at the end. Alertmanager runs too if Debian's program exists.
set -euo pipefail
cd "$(dirname "$0")"
program=${1:-$(cd ../.. && pwd)/bin/tallyvault}

if ! command -v prometheus >/dev/null; then
	echo 'There is no program "prometheus" on this machine; on Debian or Ubuntu, "sudo apt-get install --no-install-recommends prometheus" installs it.' >&2
	exit 1
fi

dir=$(mktemp -d "${TMPDIR:-/tmp}/tallyvault-observe-XXXXXX")
processes=()
finish() {
	trap '' INT TERM
	kill "${processes[@]}" 2>/dev/null || true # some may have ended already
	wait
	rm -rf "$dir"
}
trap finish EXIT
trap 'exit 0' INT TERM

# start NAME COMMAND...: runs a program in the background; its output goes to NAME.log. It has a
# process group of its own, so that Ctrl-C reaches only this script, which ends the programs in order.
start() {
	local name=$1
	shift
	set -m
	"$@" >"$dir/$name.log" 2>&1 &
	set +m
	processes+=($!)
}

# give_up: reports that a program ended by itself.
give_up() {
	echo 'A process exited unexpectedly. The last lines of all logs:' >&2
	tail -n 5 "$dir"/*.log >&2
	exit 1
}

# until_ready COMMAND...: waits until the command succeeds. If a program ends first, its log explains why.
until_ready() {
	until "$@" 2>/dev/null; do
		for process in "${processes[@]}"; do
			kill -0 "$process" 2>/dev/null || give_up
		done
		sleep 0.1
	done
}

answers() { (: <"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# serves PORT PATH: whether the Prometheus there has this page.
serves() (
	exec 3<>"/dev/tcp/127.0.0.1/$1"
	printf 'GET %s HTTP/1.0\r\n\r\n' "$2" >&3
	grep -q '^HTTP/1.. 200 ' <&3
)

# free_port FIRST: prints the first port from there on that no program uses.
free_port() {
	local port=$1
	while answers "$port"; do port=$((port + 1)); done
	echo "$port"
}

port=$(free_port 9090)
alertmanager=$(free_port 9093)
password=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
cat >"$dir/prometheus.yml" <<END
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: ["$PWD/tallyvault.rules.yml"]
scrape_configs:
  - job_name: tallyvault
    file_sd_configs: [{files: ["$dir/demo/targets.json"]}]
alerting:
  alertmanagers:
    - basic_auth: {username: observe, password: "$password"}
      static_configs: [{targets: ["127.0.0.1:$alertmanager"]}]
END

echo 'Starting three nodes and Prometheus ...'
start demo "$program" demo --stay --dir "$dir/demo"
until_ready test -s "$dir/demo/targets.json"
if command -v prometheus-alertmanager >/dev/null; then
	printf 'route: {receiver: nobody}\nreceivers: [{name: nobody}]\n' >"$dir/alertmanager.yml"
	# Without a password, every page in a browser on this machine could silence all alerts.
	hash=$(printf %s "$password" | perl -e 'print crypt(<STDIN>, q($2b$05$) . "." x 22)')
	echo "basic_auth_users: {observe: '$hash'}" >"$dir/web.yml"
	start alertmanager prometheus-alertmanager --config.file="$dir/alertmanager.yml" --storage.path="$dir/alerts" \
		--web.listen-address="127.0.0.1:$alertmanager" --cluster.listen-address= --web.config.file="$dir/web.yml"
	query=(amtool alert query "--alertmanager.url=http://observe:$password@127.0.0.1:$alertmanager")
	until_ready "${query[@]}" >/dev/null
	sent="  sent alerts  ${query[*]}"$'\n'
fi
# Prometheus finds Alertmanager only after the first alerts, and would repeat those after a minute.
start prometheus prometheus --config.file="$dir/prometheus.yml" --storage.tsdb.path="$dir/data" --web.listen-address="127.0.0.1:$port" \
	--rules.alert.resend-delay=2s --web.cors.origin=none # no page of another site may read the answers
until_ready serves "$port" /-/ready
alerts=/alerts
serves "$port" $alerts || alerts=/classic/alerts # in Debian's package

cat <<END
Three nodes are under a steady load, and Prometheus has the rules of deploy/prometheus.

  graphs       http://127.0.0.1:$port/graph
  alerts       http://127.0.0.1:$port$alerts
${sent:-}
First queries:
  tallyvault_condition > 0                                           what needs somebody
  sum by (status) (rate(governance_disbursements_total[1m]))         steps of treasury payments a second
  histogram_quantile(0.95, sum by (le) (rate(oracle_latency_seconds_bucket[1m])))
                                                                     how long a reading waits for the oracles

The same committee in another terminal:
  export TALLYVAULT_GENESIS=$dir/demo/genesis.json TALLYVAULT_KEY=$dir/demo/keys/admin-ann.key
  $program status
  $program treasury pause --reason test                 # raises the alert Paused
  $program treasury unpause --submit --key $dir/demo/keys/admin-ann.key --key $dir/demo/keys/admin-ben.key

Dashboards: in Grafana, add http://127.0.0.1:$port as a data source of type Prometheus. Then import the
files of deploy/grafana (Dashboards > New > Import).

Press Ctrl-C to stop everything.
END
wait -n || true # its status does not matter
give_up
