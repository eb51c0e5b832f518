#!/usr/bin/env bash
# claims.sh OUT: writes OUT, a .tar.gz with three stopped nodes of a fund under rules 2. The claim of four months ago is
# paid, and that of three months ago is open, with its filled sheet. The market energy has three providers with gateways.
OUT=$(realpath -m "${1:?usage: claims.sh OUT}")
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/lib.sh"
mkdir keys outboxes fund

PAID=$(month 4) OPEN=$(month 3)

step "found the committee"
new_node a 1
new_node b 2
new_node c 3
founders=()
for p in {ann,ben}:admin {olga,omar,vera}:oracle {city,grant}:payer ada:auditor {sola,gate-go,gate-py,gate-js}:provider; do
	tv key new --principal "${p%:*}" --role "${p#*:}" --out "keys/${p%:*}.key"
	founders+=(--principal "keys/${p%:*}.json")
done
tv genesis create --name upgraded --profile custom --epoch-blocks 4 --admin-threshold 2 --asset-symbol USD --asset-decimals 2 \
	--node a/node.json --node b/node.json --node c/node.json "${founders[@]}" --oracle-weight olga=1 --oracle-weight omar=1 \
	--market energy --mode real_time --dispute-window-blocks 4 --out genesis.json
for n in a b c; do tv genesis sign --yes genesis.json --dir $n; done
for n in a b c; do serve $n --genesis genesis.json; done
tv use --genesis genesis.json --key keys/ada.key --holder "Upgraded Fund" --iban "DE89 3704 0044 0532 0130 00"
await 120 admins rules raise
for n in 1 2 3; do await 120 says '"active": 2' tv rules show --json --api "https://127.0.0.1:$((PORTS + 10 + n))"; done

step "markets, agreements and money"
for row in mwh:meter:MWh connections:house:connection; do
	IFS=: read -r market noun unit <<<"$row"
	admins market set --market "$market" --noun "$noun" --unit "$unit" --unit-price 0 --fee-bps 0 --mode real_time \
		--max-reading-age 87600h --max-gap 4320h --expiry 14d --dispute-window-blocks 4
	admins oracle weight --market "$market" --oracle vera --weight 1
done
await_weights
{
	echo "payer,provider,market,from,price,ceiling,account"
	echo "grant,sola,mwh,$PAID-01,0.1250/kWh,5000.00,\"Sola Ltd, AT61 1904 3002 3457 3201\""
	echo "grant,sola,connections,$PAID-01,350.00,5000.00,"
	for p in gate-go gate-py gate-js; do echo "city,$p,energy,2020-01-01,1.00,100000.00,"; done
} >fund/agreements.csv
{
	echo "meter,market,provider,payer,capacity,interval,decimals,counts from,start,highest"
	for i in 1 2 3; do echo "m-00$i,mwh,sola,grant,2kW,1h,6,$PAID-01,0,"; done
	for i in 1 2 3 4; do echo "house-$i,connections,sola,grant,1,1h,0,$PAID-01,0,1"; done
} >fund/meters.csv
admins agreement set fund/agreements.csv --meters fund/meters.csv
admins deposit --account payer/city --amount 100000.00 --reference "bank 1"
admins deposit --account payer/grant --amount 5000.00 --reference "tranche 1" --wait-final

step "a paid claim: 240 kWh and two of three houses, 730.00"
printf '%s\n' "Meter,Delivered (kWh),Connections" 001,40, 002,80, 003,120, house-{1,2,3},,1 >fund/paid-results.csv
tv claim submit fund/paid-results.csv --month "$PAID" --key keys/sola.key --yes
tv claim sheet --month "$PAID" --out fund/paid-sheet.csv --key keys/vera.key
reduce fund/paid-sheet.csv house-3 0 not_working
tv claim sign fund/paid-sheet.csv --key keys/vera.key --yes
await 120 has_stage "$PAID" payable
admins claim pay --month "$PAID" --out fund/transfers.csv
bank_statement fund/transfers.csv >fund/bank.csv
admins treasury record-payout --statement fund/bank.csv --wait-final
await 120 has_stage "$PAID" paid
tv claim proof "grant/sola/$PAID" --out fund/paid-proof

step "an open claim: 96 kWh and a house, 362.00"
printf '%s\n' "Meter,Delivered (kWh),Connections" 001,16, 002,32, 003,48, house-4,,1 >fund/open-results.csv
tv claim submit fund/open-results.csv --month "$OPEN" --key keys/sola.key --yes
tv claim sheet --month "$OPEN" --out fund/open-sheet.csv --key keys/vera.key
printf '%s\n' "$PAID" "$OPEN" "$(month 2)" "$(month 1)" >fund/months.txt

stop a b c
pack | gzip -n >"$SCRATCH/packed"
install -m 644 "$SCRATCH/packed" "$OUT"
