#!/usr/bin/env bash
# eras.sh WORLD OUT: continues the world that world.sh has written, and writes OUT, a .tar.zst with:
#
#   d, e, g  the nodes of a second era. They were killed, and their last command is only in Raft's log.
#   f        the node that g has replaced
#   w        a node of another cluster, which is a required witness
#
# They follow the newest rules, and the first era has left a correction that is owed, a taken transfer, an undecided line
# of the bank and a price series with an open vote.
WORLD=$(realpath "${1:?usage: eras.sh WORLD OUT}") OUT=$(realpath -m "${2:?usage: eras.sh WORLD OUT}")
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/lib.sh"
# shellcheck source-path=SCRIPTDIR
. "$SCRIPTS/corrections.sh"
# shellcheck source-path=SCRIPTDIR
. "$SCRIPTS/rules4.sh"
resume "$WORLD"

raise_rules
bank_lines
price_series
corrections
admins deposit --account treasury --amount 1.00 --reference "the end of the first era" --wait-final
LAST=$(newest energy)
stop a b c

step "begin a second era"
tv recover start start --journal a --journal b --journal c
new_node d 1
new_node e 2
new_node f 3
tv recover plan --start start --node d/node.json --node e/node.json --node f/node.json \
	--seat node-a --seat node-b --reason "a test of recovery" --out era.json
for n in d e f; do tv recover sign era.json --start start --dir $n --yes; done
for n in a b; do tv recover sign era.json --start start --sheet keys/node-$n.sheet --old-node $n --yes; done
for n in d e f; do serve $n --genesis genesis.json --recovery era.json --recovery-start start --snapshot-threshold 16 --snapshot-interval 2s; done
await 180 tv genesis follow --genesis genesis.json --api "https://127.0.0.1:$((PORTS + 11))"
await 120 tv accounts
admins treasury unpause --scope all

step "replace a node"
new_node g 4
admins node replace g/node.json --old node-f --dir d --out "$SCRATCH/replace.json"
serve g --genesis genesis.json --join "$SCRATCH/replace.json"
await 180 says 'node-g' tv policy get
await 120 says 'was replaced by' cat "$SCRATCH/f.log"
stop f || true # it ends by itself, and reports why
tv policy get --out witnessed.policy

step "require a witness"
new_node w 5
new_node x 6
new_node y 7
founders=()
for p in ann ben cleo olga omar; do founders+=(--principal "keys/$p.json"); done
tv genesis create --name witnesses --profile custom --admin-threshold 2 --node w/node.json --node x/node.json --node y/node.json \
	"${founders[@]}" --oracle-weight olga=1 --oracle-weight omar=1 --out witnesses.json
for n in w x y; do tv genesis sign --yes witnesses.json --dir $n; done
for n in x y; do serve $n --genesis witnesses.json; done
serve w --genesis witnesses.json --witness-for witnessed.policy
offer() { tv witness list --genesis witnesses.json --api "https://127.0.0.1:$((PORTS + 15))" 2>&1 | sed -n 's/.*--witness //p' | tr -d "'" | grep .; }
await 120 offer
admins witness set --witness "$(offer)" --required 1
stop x y
tv policy get --only-witnesses --out receipts/witnesses

step "receipts of the second era"
reading energy roof-1 1251.000 0
attest energy $((LAST + 1)) $((LAST + 1))
await 120 tv receipt get --market energy --reading $((LAST + 1)) --out receipts/second-era.tlog-proof
await 120 says '^\[\]$' tv settlements --market energy --json
rm receipts/policy receipts/chain.json
tv policy get --out receipts/policy
tv policy get --chain --out receipts/chain.json
tv backup save backup
for n in d e g; do await 120 compgen -G "$n/raft/snapshots/*/state.bin"; done

step "kill the nodes"
# A journal is durable up to its mark, which a node writes at a snapshot and at its end.
stop d e g
for n in d e g; do serve $n; done
await 120 tv accounts
MARKS=$(cat {d,e,g}/journal/mark)
admins deposit --account payer/city --amount 7.77 --reference "only in the log"
kill -KILL "${RUNNING[d]}" "${RUNNING[e]}" "${RUNNING[g]}"
join d e g || true
[[ $(cat {d,e,g}/journal/mark) == "$MARKS" ]]
stop w

step "the facts, from a copy"
rm -r a b c x y start mirror commands
cp -a . "$SCRATCH/copy"
cd "$SCRATCH/copy"
for n in d e g; do serve $n; done
await 120 tv accounts
facts "market prices show --market spot --from $(ago 300) --until $(ago 0)" {"meter list","oracle readings"}" --market spot" >"$SCRATCH/world/expected.json"
stop d e g
cd "$SCRATCH/world"
store "$OUT"
