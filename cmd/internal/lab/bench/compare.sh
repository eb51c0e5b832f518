#!/usr/bin/env bash
# compare.sh OLD NEW DIR: measures the programs OLD and NEW in turns, and three members of etcd beside them, in the new
# directory DIR. ROUNDS is the number of pairs at full load. Each program runs its newest protocol version.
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

for ((round = 0; round < ${ROUNDS:-5}; round++)); do
	for program in "$old" "$new"; do
		measure "$program, shared signatures" "$new" bench --program "$program" --agreements --for 6s --batch 1024 --per-signature 512
		beside=("$dir/beside-etcd" -program "$program" -agreements -for 6s)
		measure "$program and etcd, a signature each" "${beside[@]}"
		measure "$program and etcd, shared signatures" "${beside[@]}" -batch 1024 -per-signature 512
	done
done
for program in "$old" "$new"; do
	measure "$program and etcd, 250 ms apart" "$dir/beside-etcd" -program "$program" -rtt 250ms -bandwidth 10Mbit
done
for program in "$old" "$new"; do
	measure "$program, 1,000 meters" "$new" bench --life --program "$program" --meters 1000 --leaves 20000 --for 2m
done
for program in "$old" "$new"; do
	measure "$program, 100,000 meters" "$new" bench --life --program "$program" --meters 100000 --leaves 60 --for 90s
done
