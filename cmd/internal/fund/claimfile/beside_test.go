package claimfile

import (
	"fmt"
	"testing"
)

func TestALowerColumnMayBeTheStart(t *testing.T) {
	check(t, company(), []example{
		{"Meter,Former LMR,Reading (kWh)|m-1,200,260", "", "asks: .*--opening-column 'Former LMR': 60 kWh"},
		{"Meter,Former OMR,Reading (kWh)|m-1,200,260", "", "asks: .*--opening-column 'Former OMR': 60 kWh"},
		{"Meter,Balance b/f (kWh),Reading (kWh)|m-1,20,260", "", "asks: .*: 240 kWh"},
		{"Meter,Mwanzo,End reading (kWh)|m-1,10,60|m-2,10,70|m-3,10,80", "", "asks: .*--opening-column Mwanzo: 180 kWh"},
		{"Meter,Mwanzo (kWh),Energy (kWh)|m-1,10,60|m-2,5,70", "", "asks: .* 130 kWh.*: 115 kWh"},
		{"Meter,Mwanzo,Energy (kWh)|m-1,110,360|m-2,50,270", "", "asks: .*: 630 kWh.*: 470 kWh"},
		{"Meter,Reading (kWh),Mwisho|m-1,20,260", "", "asks: .*: 240 kWh"},
		{"Meter,Reading (kWh),Simu|m-1,20,254700111222", "", "20 kWh"},
		{"Meter,Poles,Rooms,Malipo (KES),Amount UGX,Register (kWh)|m-1,4,1,9,9,60|m-2,2,3,9,9,70", "", "130 kWh"},
		{"S/N,Meter,Amount (KSh),Amount paid (shillings),Register (kWh)|1,m-1,9,9,60", "", "60 kWh"},
		{"Meter,Vyumba,kWh|m-1,4,60|m-2,2,70", "", "130 kWh"},
		{"Meter,Vyumba,Register (kWh)|m-1,4,60", "", "asks"},
		{"Meter,B/F,C/F,Units,Rate,KSh|m-1,100,120.5,20.5,2,41|m-2,300,310,10,2,20", "unit=kwh", "30.5 kWh"},
		{"Meter,Mwanzo,Mwisho,Units,Bei|m-1,100,120.5,20.5,2|m-2,300,310,10,2", "unit=kwh", "30.5 kWh.*checked against"},
		{"Meter,Mwanzo (kWh),Mwisho,Matumizi|m-1,100,120.5,20.5", "", "asks"},
		{"Meter,Start (kWh),End (kWh),Night (kWh)|m-1,100,120,7", "", "asks: .*not the growth"},
		{"Meter,Start (kWh),End (kWh)|m-1,100,120|m-2,9990,12", "", "20 kWh on 2 meters, but the counter falls for 1 meter, such as m-2"},
	})
	check(t, company().counted("m-1", 50*kWh), []example{{"Meter,Vyumba,Register (kWh)|m-1,4,60", "", "10 kWh"}})
}

func TestATitleOfUseMayHaveEndReadings(t *testing.T) {
	check(t, company(), []example{
		{"Meter,Start reading,Delivered (kWh)|m-1,200,241.5", "", "asks: .*: 241.5 kWh.*: 41.5 kWh"},
		{"Meter,Start reading,Delivered (kWh)|m-1,200,241.5", "values=register", "41.5 kWh"},
		{"Meter,Start reading,Delivered (kWh)|m-1,200,41.5|m-2,8,10", "", "51.5 kWh"},
		{"Meter,Start reading,Delivered (kWh)|m-1,0,41.5|m-2,2,10", "", "51.5 kWh"},
		{"Meter,Usage at start (kWh),Usage at end (kWh)|m-1,200,241.5", "", "asks: .* 241.5 kWh on 1 meter / 41.5 kWh"},
		{"Meter,Actual usage (kWh)|m-1,41.5", "", "41.5 kWh"},
	})
}

func TestAQuestionOffersTheReadingsAtBothEnds(t *testing.T) {
	const rows = "|m-1,2026-11-01 00:00,Wh,45400,45660,7.80" +
		"|m-1,2026-11-01 01:00,Wh,45660,46080,12.60" +
		"|m-1,2026-11-01 02:00,Wh,46080,46300,6.60"
	check(t, company(), []example{
		{"Meter,Time,Unit,Awali,End reading,Bei" + rows, "", "asks: .*--opening-column Awali: 0.9 kWh"},
		{"Meter,Time,Unit,Opening reading,Mwisho,Bei" + rows, "", "asks: .*--opening-column 'Opening reading': 0.9 kWh"},
	})
}

func TestEnergyThatWasNotDelivered(t *testing.T) {
	check(t, company(), []example{
		{"Meter,kWh purchased|m-1,50", "", "asks: .*has purchases.*: 50 kWh"},
		{"Meter,Top-ups (kWh)|m-1,50", "", "asks: .*has purchases"},
		{"Meter,Tokens (kWh)|m-1,50", "value-column=2", "50 kWh"},
		{"Meter,Usage (kWh),Top-up (kWh)|m-1,41.5,50", "", "41.5 kWh"},
		{"Meter,Delivered (kWh),of which solar (kWh)|m-1,41.5,30", "", "41.5 kWh"},
		{"Meter,Prepaid credit (kWh),kWh|m-1,12,41.5", "", "41.5 kWh"},
	})
}

func TestEnergyInSeveralColumnsOrRows(t *testing.T) {
	const tariffs = "Meter,Tariff,Delivered (kWh)|m-1,Day,20|m-1,Night,5.5|m-2,Day,3"
	check(t, company(), []example{
		{"Meter,HT (kWh),NT (kWh)|m-1,20,5.5|m-2,,3", "", `asks: .*--add-column 'NT \(kWh\)': 28.5 kWh`},
		{"Meter,Week 1,Week 2,Week 3,Week 4|m-1,1,2,3,4|Total,1,2,3,4", "unit=kwh", "asks: .*--add-column 'Week 4': 10 kWh"},
		{"Meter,Usage (kWh),Usage at night (kWh)|m-1,20,5.5", "", "asks: .*: 20 kWh.*: 5.5 kWh.*: 25.5 kWh"},
		{"Meter,Usage (MWh),Night usage (MWh)|m-1,0.02,0.005", "", "asks: .*: 25 kWh"},
		{"Meter,Usage (kWh),Usiku (Wh)|m-1,20,5500", "", "asks: .*: 25.5 kWh"},
		{"Meter,Delivered (kWh),Usiku (Wh)|m-1,20,5500", "", "20 kWh.*Not read.*Usiku"},
		{"Meter,Delivered (kWh),Usiku (Wh)|m-1,20,5500", "add-column=3", "25.5 kWh.*Added"},
		{"Meter,Register HT (kWh),Register NT (kWh)|m-1,20,5.5", "", `asks: .*--add-column 'Register NT \(kWh\)': [^:]*25.5 kWh`},
		{"Meter,Delivered (kWh),Day (kWh),Night (kWh)|m-1,25.5,20,5.5", "", "25.5 kWh"},
		{"Meter,Delivered (kWh),Billed (Wh),Generated (kWh),Night (kWh)|m-1,25.5,25500,31,0", "", "25.5 kWh"},
		{"Meter,Date,Delivered (kWh),Total (kWh)|m-1,2026-11-01,3,53|m-1,2026-11-02,2,55", "", "5 kWh"},
		{"Meter,Delivered (kWh),Off-peak|m-1,20,5.5", "", "asks: .*: 25.5 kWh"},
		{"Meter,Week,Delivered (kWh)|m-1,1,20|m-1,2,5.5", "", "asks: .*--channel 1 --channel 2: 25.5 kWh"},
		{"Meter,Night usage,Mchana,Ada,Unit|m-1,5.5,20.25,772.50,kWh|m-2,1.5,3.25,142.50,kWh", "", "asks: .*--add-column Mchana: 30.5 kWh"},
		{tariffs, "", "asks: .*--channel Day: 23 kWh.*--channel Day --channel Night: 28.5 kWh"},
		{tariffs, "channel=night", "5.5 kWh on 1 meter. Skipped.*2 day"},
		{tariffs, "channel=peak", "refused: --channel names no word"},
		{hourly(0, 23, "Z"), "add-column=3", "refused: .*for sheets"},
	})
}

func TestFactors(t *testing.T) {
	const ranges = "Meter,Previous reading,Present reading,%s,Consumption (kWh)|m-1,50,52.5,20,%d|m-2,10,14,1,4"
	check(t, company(), []example{
		{"Meter,Delivered (kWh),CT ratio|m-1,2.5,100/5|m-2,4,", "", "asks: .*--factor-column 'CT ratio': 54 kWh.*: 6.5 kWh"},
		{"Meter,Start (kWh),End (kWh),MF|m-1,50,52.5,20", "factor-column=MF", "50 kWh"},
		{"Meter,Delivered (kWh),MF|m-1,2.5,none", "factor-column=MF", "refused: .*is no factor"},
		{"Meter,Delivered (kWh),Multiplier,Load factor|m-1,2.5,1,0.4", "", "2.5 kWh"},
		{fmt.Sprintf(ranges, "Multiplier", 50), "", "54 kWh"},
		{fmt.Sprintf(ranges, "Kizidishi", 50), "", "54 kWh"},
		{fmt.Sprintf(ranges, "Multiplier", 50) + "|m-3,1,2,1,9", "", "asks: line 4.*: 63 kWh.*: 55 kWh"},
	})
}

func TestWordsThatMarkRows(t *testing.T) {
	sheet := func(title string, cells ...string) string {
		return "Meter,Delivered (kWh)," + title + rows(1, len(cells), func(i int) string { return fmt.Sprintf("m-%d,%d,%s", i, 10*i, cells[i-1]) })
	}
	hours := "meter,time,kWh,Namna" + rows(0, 23, func(i int) string {
		return fmt.Sprintf("m-1,%s,%.2f,%s", hour(i), use(i), []string{"kisio", "sahihi", "sahihi", "sahihi"}[i%4])
	})
	check(t, company(), []example{
		{sheet("Flag", "VOID"), "", "asks: .*1 void"},
		{sheet("Basis", "A", "E", "C"), "", "asks: .*1 c, 1 e"},
		{sheet("Namna", "Sahihi", "Kisio"), "", "asks: the column .Namna.*--ignore-column Namna: 30 kWh"},
		{sheet("Namna", "Sahihi", "Kisio"), "count-status=sahihi;skip-status=kisio", "10 kWh"},
		{sheet("Exclude", "", "x", ""), "", "asks: .*--skip-status x: 40 kWh"},
		{sheet("", "", "*", ""), "", "asks: .*: 40 kWh"},
		{sheet("Type", "Actual", "Calculated"), "", "asks: .*1 calculated"},
		{sheet("Site check", "OK", "BAD"), "", "asks: .*1 bad"},
		{sheet("Valid", "Y", "N"), "", "asks: .*1 n"},
		{sheet("Payment status,Customer name,Sarafu", "paid,Ada,USD", "late,Ben,USD"), "", "30 kWh"},
		{sheet("Kipimo", "m3"), "", "refused: .*says m3"},
		{sheet("Women-led", "yes", "no"), "", "30 kWh"},
		{sheet("Type", "Home", "Shop"), "", "30 kWh"},
		{sheet("Village,Tariff,Site name", "Kisii,A,North", "Kisii,B,South"), "", "30 kWh"},
		{sheet("Mwenye", "Ada", "Ben", "Cy"), "", "60 kWh"},
		{sheet("Mwenye", "Ada Okoro", "Ben Ali"), "", "30 kWh"},
		{sheet("Unit", "kWh", "m3"), "", "refused: .*says m3"},
		{sheet("UoM", "kVArh"), "", "refused: .*says kVArh"},
		{sheet("Kipimo", "kWh", "lita"), "", "refused: .*says lita"},
		{hours, "", "asks: .*6 kisio, 18 sahihi"},
		{hours, "skip-status=kisio;count-status=sahihi", "5.4 kWh"},
	})
}

func TestOrdinarySheets(t *testing.T) {
	check(t, company(), []example{
		{"Meter,Delivered (kWh),Connections|m-1,20,FALSE|m-2,5,0|h-1,0,TRUE", "", "25 kWh and 1 connection"},
		{"Meter,Index (kWh),,Usage (kWh)|,Previous,Current,|m-1,100,120,20", "", "20 kWh.*checked against"},
		{"Meter,Reading (kWh),|,Opening,Closing|m-1,100,120", "", "20 kWh"},
		{"Meter,Units Consumed (kWh)|m-1,20|m-2,", "", `refused: .*fill the column "Units Consumed`},
		{"Meter,kWh|m-1,20.2999999999999|m-2,10.1|Total,20.3", "", "refused: .*add up to 30.4:"},
	})
}

func TestNoDayBetweenTwoFilesIsLostUnsaid(t *testing.T) {
	days := func(title string, first int) string {
		return "Meter,Date," + title + rows(first, 29, func(d int) string { return fmt.Sprintf("m-1,%.10s,%d", hour(24*d), 764+2*d) })
	}
	const whole = `60 kWh on 1 meter\.[^!]*$`
	check(t, company().counted("m-1", 60*kWh), []example{
		{days("Register (kWh)", 0), "count-from=file", "58 kWh.*warning: the energy before the first reading is NOT claimed"},
		{days("Register (kWh)", -1), "", whole},
		{days("Counter (kWh)", -1), "", whole},
		{days("Counter (kWh)", 0), "", "58 kWh.*warning"},
		{counters(-24, 720), "", "198 kWh"},
	})
	check(t, company().counted("m-1", 699_750), []example{{counters(0, 719), "count-from=file", "198 kWh"}})
}

func TestUnknownTitlesBesideKnownOnes(t *testing.T) {
	const days = "Meter,Date,Start reading,Mwisho,Ada,Unit|m-1,2026-11-01,7000,7400,12.00,Wh|m-1,2026-11-02,7400,9000,48.00,Wh"
	check(t, company(), []example{
		{days, "", "asks: .*--value-column Mwisho: .* 2 kWh"},
		{days, "value-column=Mwisho;values=register;opening-column=3", "^2 kWh"},
		{"Amount (KES);Mita;Usage (kWh)|2,40;m-47001;0,08|3,00;m-47002;0,10", "", "0.18 kWh"},
	})
}
