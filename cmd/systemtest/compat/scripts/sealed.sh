#!/usr/bin/env bash
# sealed.sh ERAS OUT: starts the nodes in ERAS, the eras.tar.zst of a release with a long journal, and saves a new backup
# of them. The program thus writes and seals the same leaves itself. OUT is that backup as a patch of zstd against ERAS, so
# it has only the bytes that this program writes differently. New leaves would need megabytes, since their hashes are random.
ERAS=$(realpath "${1:?usage: sealed.sh ERAS OUT}") OUT=$(realpath -m "${2:?usage: sealed.sh ERAS OUT}")
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/lib.sh"
zstd -q -d "$ERAS" -o "$SCRATCH/eras.tar"
unpack "$SCRATCH/eras.tar"
serve w --witness-for witnessed.policy
for n in d e g; do serve $n; done
await 120 tv accounts

step "save a new backup"
mkdir "$SCRATCH/out"
# A journal seals in the background while it is open, so one run can end too early.
is_sealed() { tv backup save "$1" && test ! -e "$1/journal/leaves/0000000000.plain"; }
await 180 is_sealed "$SCRATCH/out/backup"
stop d e g w
cd "$SCRATCH/out/backup"
test -e journal/leaves/0000000000.sealed
tv audit --json --genesis genesis.json --journal journal >audit.json
archive >"$SCRATCH/sealed.tar"
zstd -q -19 --patch-from "$SCRATCH/eras.tar" "$SCRATCH/sealed.tar" -o "$SCRATCH/packed"
install -m 644 "$SCRATCH/packed" "$OUT"
