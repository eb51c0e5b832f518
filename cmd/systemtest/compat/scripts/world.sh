#!/usr/bin/env bash
# world.sh OUT: writes OUT, a .tar.gz with everything that users store, and the facts about it. It has
# three stopped nodes, four markets, disputes, payments in eight states, keys, receipts, a backup, a
# mirror, three outboxes and settings. It needs jq, curl, node, and python3 with cryptography.
OUT=$(realpath -m "${1:?usage: world.sh OUT}")
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/lib.sh"
mkdir keys commands receipts outboxes agent inputs

step "found the committee"
echo "a passphrase for tests" >keys/passphrase
new_node a 1
new_node b 2
new_node c 3
for p in ann:admin ben:admin cleo:admin olga:oracle omar:oracle city:payer ada:auditor sunny:provider; do
	tv key new --principal "${p%:*}" --role "${p#*:}" --out "keys/${p%:*}.key"
done
tv key new --principal vera --role auditor --display-name "Vera Example" --out keys/vera.key \
	--encrypt --passphrase-file keys/passphrase
# Windows count blocks of a second, and only while the nodes run. Each is either over when this
# script ends, or longer than half an hour, so the facts hold at every later start.
bracket() {
	echo "{\"from_amount\": \"$1\", \"quorum\": [{\"house\": \"operators\", \"ppm\": 600000}],
		\"vote_window_epochs\": \"5000\", \"timelock_epochs\": \"$2\", \"rollback_window_epochs\": \"$3\"}"
}
echo "{\"grace_epochs\": \"5000\", \"brackets\": [$(bracket 0 0 1), $(bracket 1000 0 5000), $(bracket 5000 5000 5000)]}" |
	jq . >inputs/treasury_rules.json
founders=()
for p in ann ben cleo olga omar city ada vera sunny; do founders+=(--principal "keys/$p.json"); done
tv genesis create --name frozen --profile custom --epoch-blocks 4 --admin-threshold 2 \
	--node a/node.json --node b/node.json --node c/node.json "${founders[@]}" \
	--oracle-weight olga=1 --oracle-weight omar=1 --treasury inputs/treasury_rules.json \
	--market energy --mode real_time --dispute-window-blocks 4 --max-reading-age 87600h --out genesis.json
for n in a b c; do tv genesis sign --yes genesis.json --dir $n; done
for n in a b c; do serve $n --genesis genesis.json --snapshot-threshold 32 --snapshot-interval 2s; done
tv use --genesis genesis.json --key keys/ada.key --holder "Frozen Fund" --iban "DE89 3704 0044 0532 0130 00"
await 120 tv accounts

step "register and deposit"
for p in windy gate-go gate-py gate-js; do
	tv key new --principal $p --role provider --genesis genesis.json --out keys/$p.key
	admins provider register keys/$p.json
done
{
	echo meter,provider,payer,capacity,interval,decimals
	for m in roof-1:sunny roof-2:sunny mill-1:windy go-1:gate-go py-1:gate-py js-1:gate-js; do echo "${m%:*},${m#*:},city,50,30m,3"; done
} >inputs/meters.csv
admins meter register --market energy --file inputs/meters.csv --counts-from "48h ago"
for m in storage:vault-1 compute:rack-1 ad:banner-1; do
	admins meter register --market "${m%:*}" --meter "${m#*:}" --provider sunny --payer city --capacity 50 --counts-from "48h ago"
done
admins deposit --account payer/city --amount 5000.00 --reference "bank 1"
admins deposit --account treasury --amount 1000.00 --reference "bank 2"

step "readings and settlements in four markets"
reading energy roof-1 1200.000 240
reading energy roof-1 1243.500 180
reading energy mill-1 10.000 240 windy
reading energy mill-1 50.000 180 windy
attest energy 1 4
for m in storage:vault-1 compute:rack-1 ad:banner-1; do
	reading "${m%:*}" "${m#*:}" 2 240
	reading "${m%:*}" "${m#*:}" 12 180
	attest "${m%:*}" 1 2
done
# Both settlements stay held, and the credit of banner-1 is not settled yet.
tv settle vault-1 --key keys/sunny.key --yes
tv settle rack-1 --key keys/sunny.key --yes
tv dispute open storage/1 --owed 6 --note "the volume was deleted" --key keys/city.key --yes
tv dispute open compute/1 --owed 9 --note "one machine was off" --key keys/city.key --yes
admins dispute resolve compute/1 --uphold --note "the log agrees"
reading energy roof-1 1250.000 150
tv oracle attest --key keys/olga.key --market energy --from 5 --to 5 --reject 5 --yes

step "an import, three outboxes and an agent"
{
	echo "when;kWh"
	for i in 240 210 180 150; do echo "$(date -u -d "$(ago "$i")" '+%d.%m.%Y %H:%M');1,25"; done
} >inputs/roof-2.csv
tv energy import inputs/roof-2.csv --tz UTC --dates day-first --labels end --unit kwh --save-format frozen --dry-run
tv energy import inputs/roof-2.csv --format frozen --meter kWh=roof-2 --key keys/sunny.key
cp "$SOURCE/deploy/examples/oracle_policy.json" agent/policy.json
start agent "$BIN" oracle agent --key keys/omar.key --policy agent/policy.json --decision-log agent/decisions
for g in python:py node:js; do
	box=(--outbox "outboxes/${g%:*}")
	"gateway_${g%:*}" add "${box[@]}" --meter "${g#*:}-1" --register 1000 --measured-at "$(ago 240)"
	"gateway_${g%:*}" add "${box[@]}" --meter "${g#*:}-1" --register 3000 --measured-at "$(ago 180)"
	"gateway_${g%:*}" send "${box[@]}" --genesis genesis.json --key "keys/gate-${g#*:}.key"
done
GO_BOX=(--genesis genesis.json --key keys/gate-go.key --provider gate-go --outbox outboxes/go)
start gateway "$GO_GATEWAY" "${GO_BOX[@]}" --wait <<<"go-1,1000,$(ago 240)"$'\n'"go-1,3000,$(ago 180)"
await 240 tv explain energy/16
tv oracle attest --key keys/olga.key --market energy --from 6 --to 16 --yes
join gateway
for g in python:py node:js; do
	"gateway_${g%:*}" follow --outbox "outboxes/${g%:*}" --genesis genesis.json --key "keys/gate-${g#*:}.key" --until-done
	# This one is stored only: the outbox has its only copy.
	"gateway_${g%:*}" add --outbox "outboxes/${g%:*}" --meter "${g#*:}-1" --register 4000 --measured-at "$(ago 120)"
done
stop agent
reading ad banner-1 15 120
reading storage vault-1 14 120
tv oracle attest --key keys/olga.key --market ad --from 3 --to 3 --yes

step "the treasury"
admins treasury set-payee acme --address "Acme GmbH, AT61 1904 3002 3457 3201"
FINAL=$(propose finalized 500)
decide "$FINAL" approve ann ben
BACK=$(propose "rolled back" 1100)
decide "$BACK" approve ann ben
EXECUTED=$(propose executed 1500)
decide "$EXECUTED" approve ann ben
ID=$(propose timelocked 6000)
decide "$ID" approve ann ben
ID=$(propose vetoed 7000)
decide "$ID" approve ann ben
tv treasury veto "$ID" --reason "paid already" --key keys/cleo.key --yes
ID=$(propose rejected 600)
decide "$ID" reject ann ben
ID=$(propose voting 700)
decide "$ID" approve ann
propose draft 800
await 60 is "$BACK" executed
admins treasury rollback "$BACK" --reason "wrong account"
await 60 is "$FINAL" finalized
await 60 is "$EXECUTED" executed
PAID=$(withdraw windy 4.00 "Windy Example")
admins treasury payout "$PAID" --reference "wire 1"
admins treasury record-payout "$PAID" --reference "wire 1" --result paid
withdraw windy 2.00 "Windy Example"

step "keys, commands, receipts and backups"
tv key rotate --key keys/windy.key --new-key keys/windy-2.key --overlap 0s --yes
pending=(deposit --account treasury --amount 1.00 --valid-for 720h)
tv "${pending[@]}" --reference "bank 3" --out commands/unsigned.json
tv "${pending[@]}" --reference "bank 4" --key keys/ann.key --yes --out commands/half-signed.json
tv "${pending[@]}" --reference "bank 5" --key keys/ann.key --key keys/ben.key --yes --out commands/signed.json
tv "${pending[@]}" --reference "bank 6" --key keys/ann.key --yes --post
tv receipt get --market energy --reading 2 --out receipts/reading.tlog-proof
tv receipt get --market energy --reading 5 --out receipts/rejected.tlog-proof
for m in energy storage compute; do tv receipt get --market $m --settlement 1 --out receipts/settlement-$m.tlog-proof; done
tv receipt get --market compute --dispute 1 --out receipts/dispute.tlog-proof
tv receipt get --withdrawal "$PAID" --out receipts/withdrawal.tlog-proof
tv receipt get --withdrawal "$PAID" --walk --out receipts/walk.json
tv policy get --out receipts/policy
tv policy get --chain --out receipts/chain.json
tv treasury timeline "$FINAL" --format html --out receipts/timeline.html
start pages "$BIN" open --no-browser
await 60 grep -q 'http://' "$SCRATCH/pages.log"
PAGES=$(grep -m 1 -o 'http://[^ ]*' "$SCRATCH/pages.log")
LEAF=$(sed -n 's/^index //p' receipts/reading.tlog-proof)
curl --fail --silent --show-error --noproxy '*' --output receipts/reading.html "${PAGES}papers/$LEAF"
stop pages
tv mirror mirror
tv backup save backup

step "the facts"
facts >expected.json
stop a b c
# The Go outbox gets its last measurement while no node runs. The gateway reports the invalid
# second line after it has stored the first.
start stored "$GO_GATEWAY" "${GO_BOX[@]}" <<<"go-1,4000,$(ago 120)"$'\n'end
await 60 grep -q 'skipping line 2' "$SCRATCH/stored.log"
stop stored
for n in a b c; do
	compgen -G "$n/raft/snapshots/*/state.bin"
	tv audit --genesis genesis.json --journal "$n/journal"
done

pack | gzip -9n >"$SCRATCH/packed"
install -m 644 "$SCRATCH/packed" "$OUT"
