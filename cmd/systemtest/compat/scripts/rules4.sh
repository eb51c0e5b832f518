# shellcheck shell=bash
# The commands of rules 4 in the world of world.sh.

# record ARGUMENT... records lines of the bank. One stays undecided, so the exit status says nothing.
record() { says 'accepted: record_statement' admins treasury record-statement "$@"; }

# bank_lines pays two transfers, of which another admin has taken one over. It leaves a transfer that is taken, and a line
# that is undecided.
bank_lines() {
	local today file
	today=$(date +%F)
	withdraw city 6.00 "City Example"
	admins treasury payouts --by-hand --format csv --out "$SCRATCH/first.csv"
	file=$(grep -o -m 1 'TV[0-9A-F]\{10\}' "$SCRATCH/first.csv" | head -n 1)
	tv treasury payouts --format csv --again "$file" --not-at-bank --take-from ann --key keys/ben.key --yes --out "$SCRATCH/second.csv"
	{
		bank_statement "$SCRATCH/second.csv"
		printf "$today,%s\n" "payer/city,100.00" "Account fee,-1.50" "gift,20.00" "wrong file,30.00" "card,-0.70"
	} >"$SCRATCH/bank.csv"
	record "$SCRATCH/bank.csv"
	record --decide "$today:+20.00=payer/city:5.00,provider/sunny" --void "$today:+30.00"
	record --reopen "$today:+20.00" --decide "$today:+20.00=treasury"

	withdraw city 7.00 "City Example"
	admins treasury payouts --format sepa --out "$SCRATCH/third.xml"
}

# price_rows PRICE... prints a file with a price for each half hour, from five hours ago on.
price_rows() {
	local price minutes=300
	for price; do
		echo "$(ago $minutes),$(ago $((minutes - 30))),$price"
		minutes=$((minutes - 30))
	done
}

# price_series settles a mean price and a gap in the new market spot, and refunds a part. It leaves an open vote on prices.
price_series() {
	local o
	admins market set --market spot --for-series --unit-price 80 --mode real_time --dispute-window-blocks 20 --max-reading-age 87600h
	for o in olga omar; do admins oracle weight --market spot --oracle $o --weight 1; done
	await_weights
	admins market prices set --market spot --highest 500 --from "$(ago 300)"
	admins meter register --market spot --meter spot-1 --provider sunny --payer city --capacity 500kW --interval 30m --decimals 6 \
		--start 0 --counts-from "$(ago 300)"

	price_rows 80.00 -5.00 40.50 210.00 | tv oracle prices - --market spot --key keys/olga.key
	says 'but the vote of olga' tv oracle prices <(price_rows 80.00 -5.00 40.50 120.00) --market spot --key keys/omar.key
	price_rows 80.00 -5.00 40.50 120.00 | tv oracle prices - --market spot --key keys/olga.key
	price_rows 80.00 -5.00 40.50 120.00 600.00 70.00 65.00 90.00 >"$SCRATCH/prices.csv"
	admins market prices set "$SCRATCH/prices.csv" --market spot --highest 4000
	admins market prices set --market spot --cut --from "$(ago 90)"

	reading spot spot-1 100kWh 225
	reading spot spot-1 300kWh 90 # a gap
	attest spot 1 2
	tv dispute open spot/1 --reason not_owed --owed 60kWh --key keys/city.key --yes
	admins dispute resolve spot/1 --uphold
	tv oracle prices "$SCRATCH/prices.csv" --market spot --key keys/omar.key
	await 120 says '^\[\]$' tv settlements --market spot --json
}
