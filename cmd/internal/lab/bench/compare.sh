#!/usr/bin/env bash
# compare.sh OLD NEW DIR: measures the programs OLD and NEW in turns, and three members of etcd beside them, in the new
# directory DIR. It needs etcd in PATH, and the ports 27301 to 27313. ROUNDS is the number of turns at full load.
# docs/performance.md has the figures.
set -euo pipefail
old=$(realpath "$1") new=$(realpath "$2") dir=$(realpath -m "$3")
mkdir "$dir"
go -C "$(dirname "$0")/etcd" build -o "$dir/beside-etcd"

# measure TITLE COMMAND... runs a command with an empty directory.
measure() {
	echo "== $1"
	"${@:2}" --dir "$dir/run"
	rm -r "$dir/run"
}

beside_etcd() (
	trap 'kill $(jobs -p); wait' EXIT
	members=m1=http://127.0.0.1:27301,m2=http://127.0.0.1:27302,m3=http://127.0.0.1:27303
	mkdir "$2"
	for i in 1 2 3; do
		etcd --name "m$i" --data-dir "$2/m$i" --initial-cluster "$members" --{listen,initial-advertise}-peer-urls="http://127.0.0.1:2730$i" \
			--{listen,advertise}-client-urls="http://127.0.0.1:2731$i" >"$2/m$i.log" 2>&1 &
	done
	curl --silent --fail --output /dev/null --retry 20 --retry-delay 1 --retry-all-errors http://127.0.0.1:2731{1,2,3}/health >/dev/null
	"$dir/beside-etcd" -program "$new" -dir "$2/nodes" -for 4s http://127.0.0.1:2731{1,2,3}
)

for ((round = 0; round < ${ROUNDS:-3}; round++)); do
	for program in "$old" "$new"; do
		measure "$program, shared signatures" "$program" bench --for 6s --batch 1024 --per-signature 512
	done
	measure etcd beside_etcd
done
for program in "$old" "$new"; do
	measure "$program, 1,000 meters" "$new" bench --life --program "$program" --meters 1000 --leaves 20000 --for 2m
done
for program in "$old" "$new"; do
	measure "$program, 100,000 meters" "$new" bench --life --program "$program" --meters 100000 --leaves 60 --for 90s
done
