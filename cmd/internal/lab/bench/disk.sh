#!/usr/bin/env bash
# disk.sh PROGRAM DIR: measures the bytes that a node keeps for good, at the pace of real meters. It runs three
# nodes with the profile production and three oracle agents in the new directory DIR, on the ports 27101 to 27203.
# It takes ten minutes, and needs jq and zstd. docs/performance.md has the figures.
set -euo pipefail
program=$(realpath "$1")
mkdir "$2"
cd "$2"
export XDG_CONFIG_HOME=$PWD/config
trap 'kill $(jobs -p); wait' EXIT

tallyvault() { "$program" "$@" >>commands.log 2>&1; }
admin() { tallyvault "$@" --key ann.key --submit --yes; }
serve() { "$program" serve --dir "n$1" --genesis genesis.json --ops-addr 127.0.0.1:0 >>"n$1.log" 2>&1 & }

found() {
	local i members=(--principal ann.json)
	tallyvault key new --principal ann --role admin --out ann.key
	for i in 1 2 3; do
		tallyvault node init --name "n$i" --dir "n$i" --peer-address "127.0.0.1:2710$i" --api-address "https://127.0.0.1:2720$i"
		tallyvault key new --principal "o$i" --role oracle --out "o$i.key"
		members+=(--node "n$i/node.json" --principal "o$i.json" --oracle-weight "o$i=1")
	done
	tallyvault genesis create --name disk --profile production --admin-threshold 1 "${members[@]}" --out genesis.json
	for i in 1 2 3; do tallyvault genesis sign genesis.json --dir "n$i" --yes; done
	for i in 1 2 3; do serve "$i"; done
	measured=$!
	tallyvault use --genesis genesis.json --key ann.key
	tallyvault key new --principal sunny --role provider --genesis genesis.json --out sunny.key
	tallyvault key new --principal city --role payer --genesis genesis.json --out city.key
	admin provider register sunny.json
	admin payer register city.json
	admin deposit --account payer/city --amount 100000.00 --reference start
	for i in 0 1 2 3; do
		{
			echo meter,provider,payer,capacity,interval,decimals
			seq -f 'm-%g,sunny,city,5,30m,3' $((250 * i + 1)) $((250 * i + 250))
		} >meters.csv
		admin meter register --file meters.csv --counts-from '30h ago'
	done
	echo '{"default": "abstain", "rules": [{"market": "energy", "meter": "*", "max_delta_per_hour": "5000"}]}' >policy.json
	for i in 1 2 3; do "$program" oracle agent --key "o$i.key" --policy policy.json >>"o$i.log" 2>&1 & done
}

# kept prints the bytes of a journal. Segments that are not sealed yet count as compressed, in blocks like sealed ones.
kept() {
	{
		find "$1" -name '*.plain' -exec split -b 128K --filter 'zstd -c' {} \;
		find "$1" -type f ! -name '*.plain' -exec cat {} +
	} | wc -c
}

# report WHAT COUNT: waits for the votes, and prints how much the journal has grown for each of COUNT.
report() {
	until "$program" reading list --status open --json | jq -e 'length == 0' >>commands.log; do sleep 1; done
	sleep 2 # for the last checkpoint
	kill "$measured" && wait "$measured" # a node writes its index when it stops
	local now
	now=$(kept n3/journal)
	(($2 == 0)) || echo "$1: $(((now - before) / $2)) bytes"
	before=$now
	serve 3
	measured=$!
}

# import FROM TO: imports the half hours that began so many half hours ago, for all meters.
import() {
	local now=$((began / 1800 * 1800)) i meter at wh
	echo meter,time,kwh >readings.csv
	for ((i = $1; i >= $2; i--)); do
		at=$(date -u -d "@$((now - 1800 * i))" +%FT%TZ)
		for meter in {1..1000}; do
			wh=$((RANDOM % 900 + 100))
			last[meter]=$((${last[meter]:-0} + wh))
			echo "$meter,$at,0.$wh"
		done
	done >>readings.csv
	tallyvault energy import readings.csv --labels start --key sunny.key
}

# send FIRST LAST PAUSE: each of these meters sends one reading by itself.
send() {
	local meter senders=()
	for ((meter = $1; meter <= $2; meter++)); do
		tallyvault energy submit-reading --key sunny.key --meter "m-$meter" --register "$((last[meter] / 1000 + 1)).$((RANDOM % 900 + 100))" &
		senders+=($!)
		sleep "$3"
	done
	for meter in "${senders[@]}"; do wait "$meter"; done
}

began=$(date +%s) last=() # the register of each meter, in Wh
found
import 53 52
report baselines 0
import 51 4
report 'a reading in an imported file' 48000
send 1 100 1.8
report 'a reading of 1,000 meters that send by themselves' 100
send 101 700 0.18
report 'a reading of 10,000 meters that send by themselves' 600
sleep 120
report 'a minute without readings' 2
