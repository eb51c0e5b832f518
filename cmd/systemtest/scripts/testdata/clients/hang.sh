#!/usr/bin/env bash
# hang.sh PID...: stops these processes, and returns when they stand still. kill alone returns too early:
# one thread takes the signal, and until it gets a processor the others still serve requests.
set -euo pipefail

kill -STOP "$@"
for pid; do
	state=''
	until [[ $state == *T* ]]; do
		state=$(ps -o stat= -p "$pid")
	done
done
