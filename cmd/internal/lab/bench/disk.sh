#!/usr/bin/env bash
# disk.sh PROGRAM DIR: measures the bytes that a node keeps for good, at the pace of real meters. It runs three
# nodes and three oracle agents in the new directory DIR, on the ports 27101 to 27203. The market energy is that of the
# profile production. The market quick settles and releases within the run, which shows what that adds.
# It takes twelve minutes, and needs jq and zstd. docs/performance.md has the figures.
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
	tallyvault genesis create --name disk --profile custom --admin-threshold 1 "${members[@]}" --out genesis.json \
		--market quick --noun meter --unit kWh --unit-price 0.25 --batch-interval 60s --dispute-window 10s
	for i in 1 2 3; do tallyvault genesis sign genesis.json --dir "n$i" --yes; done
	for i in 1 2 3; do serve "$i"; done
	measured=$!
	tallyvault use --genesis genesis.json --key ann.key
	tallyvault key new --principal sunny --role provider --genesis genesis.json --out sunny.key
	tallyvault key new --principal city --role payer --genesis genesis.json --out city.key
	admin provider register sunny.json
	admin payer register city.json
	admin deposit --account payer/city --amount 100000.00 --reference start
	for i in {0..7}; do
		{
			echo meter,provider,payer,capacity,interval,decimals
			seq -f 'm-%g,sunny,city,5,30m,3' $((250 * i + 1)) $((250 * i + 250))
		} >meters.csv
		admin meter register --market "${markets[i / 4]}" --file meters.csv --counts-from '30h ago'
	done
	jq -n '{default: "abstain", rules: [{market: $ARGS.positional[], meter: "*", max_delta_per_hour: "5000"}]}' --args "${markets[@]}" >policy.json
	for i in 1 2 3; do "$program" oracle agent --key "o$i.key" --policy policy.json >>"o$i.log" 2>&1 & done
}

# kept prints the bytes of a journal. Segments that are not sealed yet count as compressed, in blocks like sealed ones.
kept() {
	{
		find "$1" -name '*.plain' -exec split -b 128K --filter 'zstd -c' {} \;
		find "$1" -type f ! -name '*.plain' -exec cat {} +
	} | wc -c
}

# await_none COMMAND...: waits until a list is empty.
await_none() {
	until "$program" "$@" --json | jq -e 'length == 0' >>commands.log; do sleep 1; done
}

await_release() {
	await_none reading list --status open --market quick
	sleep 65 # the interval of settlements
	await_none settlements --market quick
}

# report WHAT COUNT: waits for the votes, and prints how much the journal has grown for each of COUNT.
report() {
	for market in "${markets[@]}"; do await_none reading list --status open --market "$market"; done
	sleep 2 # for the last checkpoint
	kill "$measured" && wait "$measured" # a node writes its index when it stops
	local now
	now=$(kept n3/journal)
	(($2 == 0)) || echo "$1: $(((now - before) / $2)) bytes"
	before=$now
	serve 3
	measured=$!
}

# import MARKET FROM TO: imports the half hours that began so many half hours ago, for all meters of the market with this index.
import() {
	local now=$((began / 1800 * 1800)) i meter at wh
	echo meter,time,kwh >readings.csv
	for ((i = $2; i >= $3; i--)); do
		at=$(date -u -d "@$((now - 1800 * i))" +%FT%TZ)
		for ((meter = 1000 * $1 + 1; meter <= 1000 * $1 + 1000; meter++)); do
			wh=$((RANDOM % 900 + 100))
			last[meter]=$((${last[meter]:-0} + wh))
			echo "$meter,$at,0.$wh"
		done
	done >>readings.csv
	tallyvault "${markets[$1]}" import readings.csv --labels start --key sunny.key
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

markets=(energy quick) # with the meters 1 to 1,000, and 1,001 to 2,000
began=$(date +%s) last=() # the register of each meter, in Wh
found
import 0 53 52
import 1 53 52
await_release
report baselines 0
import 1 51 4
await_release
report 'a reading in an imported file, with its share of settlement and release' 48000
import 0 51 4
report 'the same before its settlement' 48000
send 1 100 1.8
report 'a reading of 1,000 meters that send by themselves' 100
send 101 700 0.18
report 'a reading of 10,000 meters that send by themselves' 600
sleep 120
report 'a minute without readings' 2
