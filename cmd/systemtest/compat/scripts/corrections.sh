# shellcheck shell=bash
# Corrections in the world of world.sh. The provider dora has five settlements of 10.00, which follow the number SETTLED.

# corrections takes four of them back. One is collected at once, one is dropped, one is repaid, and one stays owed.
corrections() {
	local first row
	tv key new --principal dora --role provider --genesis genesis.json --out keys/dora.key
	admins provider register keys/dora.json
	admins meter register --market energy --meter false-1 --provider dora --payer city --capacity 50 --counts-from "48h ago"
	admins agreement set --payer city --provider dora --market energy --from "$(ago 600)" --price 1.00 --ceiling 40.00
	SETTLED=0
	while is_settled 1; do SETTLED=$((SETTLED + 1)); done
	first=$(($(newest energy) + 1))
	for row in 0:330 10:300 20:270 30:240 40:210; do reading energy false-1 "${row%:*}" "${row#*:}" dora; done
	attest energy $first $((first + 4))
	await 120 is_released 4

	correct 1 1
	reading energy false-1 55 180 dora # only 10 of its 15 kWh fit into the room that the correction has freed
	attest energy $((first + 5)) $((first + 5))
	await 120 is_released 5
	admins meter retire --meter false-1 --until "$(ago 180)"

	withdraw dora 35.00 "Dora Example"
	correct 2 2 3 4
	await 60 owes 4
	admins treasury record-payout --lost provider/dora --amount 10.00 --reference "correction energy/2" --result failed
	admins deposit --account provider/dora --amount 10.00 --reference "repaid" --wait-final
}

# correct NUMBER SETTLEMENT... takes whole settlements back. Dora's first one is 1.
correct() {
	local rows
	rows=$(jq -n --argjson before "$SETTLED" \
		'$ARGS.positional | map({meter: "false-1", settlement: "\($before + .)", units: "10000", amount: "1000"})' --jsonargs "${@:2}")
	signed correct "{payer: \"city\", provider: \"dora\", number: \"$1\", note: \"counted twice\", rows: $rows}"
}

# is_settled SETTLEMENT
is_settled() { tv receipt get --market energy --settlement $((SETTLED + $1)); }

# is_released SETTLEMENT
is_released() { is_settled "$1" && says '^\[\]$' tv settlements --market energy --json; }

# owes DISPUTE succeeds while the row of a correction with this number is owed.
owes() { says "correction energy/$1" tv treasury balance; }
