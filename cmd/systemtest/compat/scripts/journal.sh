#!/usr/bin/env bash
# journal.sh WORLD OUT: continues the world that world.sh has written with the kinds of commands that it
# lacks. It writes the journal to the directory OUT, with the genesis and the result of an audit.
WORLD=$(realpath "${1:?usage: journal.sh WORLD OUT}") OUT=$(realpath -m "${2:?usage: journal.sh WORLD OUT}")
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/lib.sh"
# shellcheck source-path=SCRIPTDIR
. "$SCRIPTS/corrections.sh"
# shellcheck source-path=SCRIPTDIR
. "$SCRIPTS/rules4.sh"
resume "$WORLD"

step "people and keys"
tv key new --principal otto --role oracle --genesis genesis.json --out keys/otto.key
admins oracle register keys/otto.json
admins oracle weight --market compute --oracle otto --weight 1
tv key new --principal gate-py --role provider --genesis genesis.json --out keys/gate-py-2.key
admins key register keys/gate-py-2.json
tv key revoke keys/gate-py.json --key keys/gate-py.key --yes
admins key revoke gate-js
admins rename sunny --display-name "Sunny Example"
admins provider suspend gate-go --reason "the seal is broken"
admins provider readmit gate-go --reason "the meter has a new seal"
admins asset set --name "Euro of the fund" --symbol EUR --decimals 2

step "markets and readings"
admins market set --market energy --unit-price 0.27 --fee-bps 133
admins market set --market ad --unit-price 3.10
admins market set --market water --noun meter --unit m3 --unit-price 4.00
costs() { tv market list --json | jq -e --arg market "$1" --arg price "$2" '.[] | select(.market == $market).unit_price == $price'; }
await 60 costs ad 310
admins market rollback ad
N=$(newest energy)
reading energy roof-1 1260.123 90
reading energy mill-1 61.777 90 windy-2
attest energy $((N + 1)) $((N + 2))
reading energy roof-1 1290.500 60
attest energy $((N + 3)) $((N + 3)) --exclude $((N + 3)):18.5:step
reading energy mill-1 9000.000 60 windy-2
attest energy $((N + 4)) $((N + 4))
admins meter exchange --meter roof-2 --register 0.2 --measured-at "$(ago 60)"
reading energy roof-2 1.333 30
attest energy $((N + 5)) $((N + 5))

step "disputes"
tv dispute agree storage/1 --key keys/sunny.key --yes
tv settle banner-1 --key keys/city.key --yes
tv dispute open ad/1 --owed 3 --note "robots clicked" --key keys/city.key --yes
admins dispute resolve ad/1 --dismiss --note "people clicked"

step "the treasury"
ID=$(propose "to be amended" 300)
jq -n '{title: "amended", amount: "350", destination: "provider/windy"}' | tv treasury amend "$ID" - --key keys/ann.key --yes
tv treasury cancel "$ID" --key keys/ann.key --yes
tv treasury pause --scope treasury --reason audit --key keys/cleo.key --yes
ID=$(propose "during a pause" 400)
admins treasury unpause --scope treasury
decide "$ID" approve ann ben
await 60 is "$ID" finalized
says InvalidTransition tv treasury queue "$ID" --key keys/ann.key --yes
says InvalidTransition tv treasury execute "$ID" --key keys/ann.key --yes
admins treasury set-house --house builders --member ann=2 --member olga=1
jq '.grace_epochs = "6000"' inputs/treasury_rules.json >"$SCRATCH/rules.json"
admins treasury set-rules "$SCRATCH/rules.json"
ID=$(withdraw city 3.00 "City Example")
tv treasury cancel-withdrawal "$ID" --key keys/city.key --yes
ID=$(withdraw city 5.00 "City Example")
admins treasury payout "$ID" --reference "wire 2"
admins treasury record-payout "$ID" --reference "wire 2" --result failed

step "the committee"
signed raise_rules '{rules: 2, release: "v9.0.0", from_height: "1000000"}'
admins rules keep
new_node d 1
new_node e 2
new_node f 3
admins node replace d/node.json --old node-c --dir a
admins node cancel-change node-d
admins node add e/node.json f/node.json --faulty 0 --dir a --out "$SCRATCH/add.json"
for n in e f; do serve $n --genesis genesis.json --join "$SCRATCH/add.json"; done
await 180 says node-f tv policy get
await 60 admins node remove node-e node-f --faulty 0
has_left() { tv policy get >"$SCRATCH/policy" && ! grep "$1" "$SCRATCH/policy"; }
await 180 has_left node-f
stop e f || true # they end by themselves, and report why
admins witness set --witness "witness.example.org+1971be39+BFehVbfTiR6PNla8/4TgxsK6dUCleOWJRMFO6/mqteeS@https://127.0.0.1:$((PORTS + 19))" --required 0
admins witness set --none

step "the newest rules"
raise_rules
bank_lines
price_series
corrections
admins meter register --market energy --meter agreed-1 --provider sunny --payer city --capacity 50 --counts-from "48h ago"
admins agreement set --payer city --provider sunny --market energy --from "$(ago 270)" --price 0.31 --ceiling 4.00
admins meter set --meter agreed-1 --capacity 60
N=$(newest energy)
for row in 0:330 5:300 15:240 40:210; do reading energy agreed-1 "${row%:*}" "${row#*:}"; done
attest energy $((N + 1)) $((N + 4))
admins agreement set --payer city --provider sunny --ceiling 100.00
reading energy agreed-1 41 180
attest energy $((N + 5)) $((N + 5))
admins meter retire --meter agreed-1 --until "$(ago 0)"
admins treasury recall "$(withdraw city 1.00 "City Example")"
admins account set gate-js Js,GB29NWBK60161331926819
admins treasury payout --to gate-js --amount 0.10 --reference "wire 3"
admins treasury debit --account provider/gate-py --amount 0.10 --reference "fee 1" --note fee
admins treasury debit --account provider/windy --amount 9000.00 --reference "fee 2" --note owed
admins treasury budget set --amount 5.00 --period 1h
decide "$(propose "within the budget" 100)" approve ann ben
admins auditor remove vera
admins admin rules --delay 4s
admins account set windy Windy,DE89370400440532013000
await 60 says DE89 tv accounts --json
correct 3 5
await 60 owes 5
await 120 says '^\[\]$' tv settlements --market energy --json
admins deposit --account payer/city --amount 1.00 --reference "the end" --wait-final
stop a b c

step "save"
mkdir "$SCRATCH/out"
cp -r genesis.json a/checkpoint a/journal "$SCRATCH/out"
cd "$SCRATCH/out"
tv audit --json --genesis genesis.json --journal journal >audit.json
rm journal/lock
no_paths
chmod -R u=rwX,go=rX .
cp -rT --preserve=mode . "$OUT"
