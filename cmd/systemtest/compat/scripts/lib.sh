# shellcheck shell=bash
# The common part of the scripts that write stored data with one release. All keys in that data are
# for these tests only. The tests of this package call the scripts, with these variables:
#
#   BIN         the program that writes
#   SOURCE      the sources with the libraries for Python and Node.js, and the example files
#   GO_GATEWAY  the example gateway in Go
#   PORTS       a multiple of 20: the nodes listen on 127.0.0.1, on the 19 ports after it
set -euo pipefail
umask 077
: "${BIN:?}" "${SOURCE:?}" "${GO_GATEWAY:?}" "${PORTS:?}"

# shellcheck disable=SC2034 # other scripts find their further parts here
SCRIPTS=$(realpath "$(dirname "$0")")
SCRATCH=$(mktemp -d)
declare -A RUNNING

finish() {
	local status=$? name
	for name in "${!RUNNING[@]}"; do stop "$name" || true; done
	if ((status == 0)); then
		rm -rf "$SCRATCH"
	else
		tail -n 15 "$SCRATCH/script.log" >&3
		echo "failed; the files and logs are in $SCRATCH" >&3
	fi
}
exec 3>&1 >"$SCRATCH/script.log" 2>&1
trap finish EXIT

mkdir "$SCRATCH/world"
cd "$SCRATCH/world"
export XDG_CONFIG_HOME=$PWD/config PYTHONDONTWRITEBYTECODE=1 TZ=UTC

step() { echo "${SECONDS}s $*" >&3; }
tv() { "$BIN" "$@"; }
admins() { tv "$@" --key keys/ann.key --key keys/ben.key --yes --submit; }
gateway_python() { python3 "$SOURCE/deploy/examples/python/tallyvault.py" "$@"; }
gateway_node() { node "$SOURCE/deploy/examples/nodejs/tallyvault.mjs" "$@"; }

# ago MINUTES prints a time before the last full half hour.
BEGIN=$(($(date +%s) / 1800 * 1800))
ago() { date -u -d "@$((BEGIN - $1 * 60))" +%FT%TZ; }

# await SECONDS COMMAND... repeats the command until it succeeds.
await() {
	local end=$((SECONDS + $1))
	shift
	until "$@" >/dev/null 2>&1; do
		if ((SECONDS >= end)); then
			"$@"
			return
		fi
		sleep 0.3
	done
}

# says PATTERN COMMAND... succeeds if the command prints the pattern, whatever its status.
says() { grep -E "$1" <<<"$("${@:2}" 2>&1)"; }

# epoch prints the highest epoch that a node states, also if "status" has a warning.
epoch() { jq -e '[.. | .epoch? // empty | tonumber] | max' <<<"$(tv status --json)"; }
has_epoch() { (($(epoch) >= $1)); }

# await_weights waits until the weights of oracles count, which is from the next epoch on. "market list" shows them earlier.
await_weights() {
	local now
	now=$(epoch)
	await 120 has_epoch $((now + 1))
}

# start NAME COMMAND... runs a process in the background, with its output in NAME.log.
start() {
	"${@:2}" <&0 >>"$SCRATCH/$1.log" 2>&1 3>&- &
	RUNNING[$1]=$!
}

# join NAME... waits for processes, and fails unless all end with status 0.
join() {
	local name status=0
	for name; do
		wait "${RUNNING[$name]}" || status=1
		unset "RUNNING[$name]"
	done
	return $status
}

stop() {
	local name
	for name; do kill "${RUNNING[$name]}" || true; done
	join "$@"
}

# new_node NAME NUMBER creates a node's directory. The number, 1 to 9, selects its ports.
new_node() {
	tv node init --name "node-$1" --dir "$1" --peer-address "127.0.0.1:$((PORTS + $2))" \
		--api-address "https://127.0.0.1:$((PORTS + 10 + $2))" --recovery-sheet "keys/node-$1.sheet"
}

# serve NAME [FLAG...]
serve() { start "$1" "$BIN" serve --dir "$1" --ops-addr "" --raft-timeout 3s --rate-limit off "${@:2}"; }

# unpack ARCHIVE
unpack() {
	tar -xf "$1" --no-same-owner
	sed -i "s|@WORLD@|$PWD|g" config/tallyvault/*.json
}

# resume ARCHIVE [FLAG...] starts the nodes of a world that world.sh has written.
resume() {
	local n
	unpack "$1"
	for n in a b c; do serve $n "${@:2}"; done
	await 120 tv accounts
}

# signed NAME BODY submits a threshold command that has no shortcut.
signed() {
	tv command template "$1" | jq ".payload += $2" >"$SCRATCH/draft.json"
	admins sign "$SCRATCH/draft.json"
}

# raise_rules activates the newest rules, which must be rules 4: later ones need their own commands in these scripts.
raise_rules() {
	await 120 admins rules raise --newest
	await 120 says '"active": 4' tv rules show --json
}

# reading MARKET METER REGISTER MINUTES [KEY]
reading() { tv "$1" submit-reading --key "keys/${5:-sunny}.key" --meter "$2" --register "$3" --measured-at "$(ago "$4")"; }

# attest MARKET FROM TO [FLAG...] votes for both oracles.
attest() {
	local o
	for o in olga omar; do tv oracle attest --key keys/$o.key --market "$1" --from "$2" --to "$3" --yes "${@:4}"; done
}

# newest MARKET prints the number of the market's last reading.
newest() { tv market list --json | jq -r --arg market "$1" '.[] | select(.market == $market).last_reading'; }

first_id() { grep -o '"\(id\|withdrawal\)": *"[0-9a-f]*' | sed -n '1s/.*"//p'; }

# propose TITLE AMOUNT [DESTINATION] prints the id of a new disbursement.
propose() {
	jq -n --arg title "$1" --arg amount "$2" --arg destination "${3:-provider/sunny}" '{$title, $amount, $destination}' |
		tv treasury submit - --key keys/ann.key --yes --json | first_id
}

# decide ID VERDICT ADMIN...
decide() {
	local k
	tv treasury open "$1" --key keys/ann.key --yes
	for k in "${@:3}"; do tv treasury vote "$1" --verdict "$2" --key "keys/$k.key" --yes; done
}

# is ID STATUS
is() { says "$1" tv treasury list --status "$2" --json; }

# withdraw KEY AMOUNT NAME prints the id of a new withdrawal.
withdraw() { tv treasury withdraw --amount "$2" --payee "$3, AT61 1904 3002 3457 3201" --key "keys/$1.key" --yes --json | first_id; }

# month N prints the month N months ago.
month() { date -d "$(date +%Y-%m-15) -$1 month" +%Y-%m; }

# reduce SHEET METER ELIGIBLE REASON fills in the row of a meter.
reduce() {
	awk -F, -v OFS=, -v meter="$2" -v eligible="$3" -v reason="$4" '
		{ sub(/\r$/, "") }
		NR == 1 { for (i = 1; i <= NF; i++) column[$i] = i }
		index($0, meter ",") { $column["Eligible"] = eligible; $column["Reason"] = reason }
		{ print }' "$1" >"$SCRATCH/sheet"
	mv "$SCRATCH/sheet" "$1"
}

# has_stage MONTH STAGE is about the claim of grant and sola.
has_stage() { tv claim show "grant/sola/$1" --json | jq -e --arg stage "$2" '(.stage // .claim.stage) == $stage'; }

# bank_statement TRANSFERS prints the statement of a bank that has made these transfers today.
bank_statement() { awk -F, -v day="$(date +%F)" 'NR == 1 { print "Date,Reference,Amount" } NR > 1 { print day "," $1 ",-" $2 }' "$1"; }

# facts [QUESTION...] prints the answers of the running nodes, by question.
# shellcheck disable=SC2120 # most scripts have no further question
facts() {
	local question
	for question in accounts {key,provider,payer,oracle,admin,auditor,meter,market}" list" "asset show" \
		"treasury "{list,balance,withdrawals,payees,rules} \
		{settlements,"oracle readings"}" --market "{energy,storage,compute,ad} \
		"dispute list --market "{storage,compute}{," --ended"} "reading list --market energy --status rejected" "$@"; do
		# shellcheck disable=SC2086 # a question has several words
		tv $question --json | jq --arg question "$question" '{($question): .}'
	done | jq -s add
}

# no_paths fails if a file below this directory has a path of this machine.
no_paths() {
	if grep -r -a -l -F -e "$SCRATCH" -e "$SOURCE" -e "$BIN" -e "$HOME/" .; then
		echo "these files contain a path of this machine"
		return 1
	fi
}

# archive prints this directory as a tar file.
archive() {
	no_paths >&2
	tar --sort=name --owner=0 --group=0 --numeric-owner -cf - .
}

# pack prints the world as a tar file. "tallyvault use" saves absolute paths, so readers put their own directory in.
pack() {
	sed -i "s|$PWD|@WORLD@|g" config/tallyvault/*.json
	archive
}

# store OUT writes the world as a .tar.zst. The long window stores the common parts of all journals once.
store() {
	pack | zstd -q -19 --long=27 >"$SCRATCH/packed"
	install -m 644 "$SCRATCH/packed" "$1"
}
