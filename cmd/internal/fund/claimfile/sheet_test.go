package claimfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestSheetsWithOneReadingNeedNoFlag(t *testing.T) {
	check(t, company(), []example{
		{"Meter,Customer,Village,Delivered (kWh),Connections|m-1,May,Kisii,41.5,|h-1,June,Kisii,,yes", "", `41.5 kWh and 1 connection on 2 meters\. Not read.*Customer`},
		{"No,Meter,Phone,Household size,Tariff,Amount (KES),Register (kWh)|1,m-1,0712345678,4,30,900,41.5|2,m-2,0712345679,5,30,30,8.5", "", "50 kWh"},
		{"Meter,Owner,Last seen,kWh|m-1,April,2026-10-02,41.5", "", "41.5 kWh"},
		{"Meter,Foo,Bar,Delivered (kWh)|m-1,3,700,41.5", "", "41.5 kWh"},
		{"Meter,Installed,Connection month,Invoice date,kWh|m-1,2026-10-03,2026-10,2026-12-20,41.5", "", "41.5 kWh"},
		{"Meter,State,Payment status,Remark,kWh|m-1,Kano,overdue,new roof,41.5", "", "41.5 kWh"},
		{"Meter,Previous month (kWh),Delivered (kWh)|m-1,39,41.5", "", "41.5 kWh"},
		{"Meter,kWh,Register (kWh)|m-1,10,|m-2,,70", "", "80 kWh"},
		{"Meter,Date,kWh|m-1,2026-11-15,10|m-1,2026-11-16,30", "", "40 kWh"},
		{"Meter,Date,kWh|m-1,2026-11-01,1|m-1,2026-11-15,2|m-1,2026-11-16,4|m-1,2026-11-30,8", "", "15 kWh"},
		{"Meter,Date,kWh|m-1,11/03/2026,1|m-1,04/11/2026,2", "", "3 kWh"},
		{"Zähler;Kunde;Verbrauch (kWh)|47001;Ada;1.041,5|47002;Ben;8,5", "", "1,050 kWh"},
		{"Nambari,Mteja,kWh|47001,Ada,41.5", "", "41.5 kWh"},
		{"Sola Ltd|Printed 2026-12-02|Agreement of March 2026|Serial,Energy sold|,kWh|47001,41.5", "", "41.5 kWh"},
		{"Meter,Delivered (kWh)|m-1,41.5|Prepared by Ada,", "", "41.5 kWh.*1 row without a known meter"},
		{"Meter,Delivered (kWh)|Old name,41.5|m-2,1", "meter=Old name=m-1;meter=*", "42.5 kWh"},
		{"Meter,Delivered (kWh)|m-1,41.5|m-2,1", "meter=m-1", "41.5 kWh.*warning: 1 meter of the file skipped"},
		{"Meter,Delivered (kWh)|m-1,41.5", "meter=m-2", "refused: .*no such meter"},
	})
}

func TestStartReadings(t *testing.T) {
	check(t, company(), []example{
		{"Meter,Start reading (kWh),End reading (kWh)|m-1,700,741.5", "", "41.5 kWh"},
		{"Meter,Closing (kWh),Opening|m-1,741.5,700", "", "41.5 kWh"},
		{"Meter,Last reading (kWh),Current reading (kWh)|m-1,700,741.5", "", "41.5 kWh"},
		{"Meter,First reading (kWh),Last reading (kWh)|m-1,700,741.5", "", "41.5 kWh"},
		{"Meter,Prev. month reading,Reading (kWh)|m-1,700,741.5", "", "41.5 kWh"},
		{"Compteur;Ancien index (kWh);Nouveau index (kWh)|m-1;700;741,5", "", "41.5 kWh"},
		{"Meter,Reading Oct 2026 (kWh),Reading Nov 2026 (kWh)|m-1,700,741.5", "", "41.5 kWh"},
		{"Meter,Reading 01/11/2026 (kWh),Reading 01/12/2026 (kWh)|m-1,700,741.5", "", "41.5 kWh"},
		{"Meter,Awali,End reading (kWh)|m-1,30,71.5", "", `asks: .*--opening-column Awali: 41.5 kWh.*--ignore-column Awali: 71.5 kWh`},
		{"Meter,Awali,kWh|m-1,700,741.5", "", `asks: .*--values interval: 741.5 kWh.*--opening-column Awali: 41.5 kWh`},
		{"Meter,Start (kWh),Energy (kWh)|m-1,700,741.5", "", `asks: .*--values interval: 741.5 kWh.*--values register: 41.5 kWh`},
		{"Meter,Awali (kWh),Mwisho (kWh)|m-1,700,741.5", "", `asks: .*--value-column`},
		{"Meter,Awali (kWh),Mwisho (kWh)|m-1,700,741.5", "value-column=3;opening-column=2", "41.5 kWh"},
		{"Meter,Start,End,Delivered (kWh)|m-1,150821.3,151234.6,413.30000000001746", "", "413.3 kWh on 1 meter. Read: [^.]*checked against[^.]*.$"},
		{"Meter,Start,End,Delivered (kWh)|m-1,700.1,741.6,41.4", "", "41.4 kWh"},
		{"Meter,Start,End,Delivered (kWh)|m-1,700,741.5,51.5", "", `asks: line 2: .*--ignore-column Start: 51.5 kWh.*: 41.5 kWh`},
		{"Meter,A,B,Delivered (kWh)|m-1,700,741.5,41.5|m-2,5,7,2|m-3,10,20,100", "", `asks: line 4: .*: 143.5 kWh.*: 53.5 kWh`},
		{"Meter,Meter awali,Register (kWh)|m-1,700,741.5", "", `asks: .*'Meter awali': 41.5 kWh`},
		{"Meter,Reading (kWh),Mwisho (kWh)|m-1,700,741.5", "", `asks: .*'Mwisho \(kWh\)': 41.5 kWh.*: 700 kWh`},
		{"Meter,Start (kWh),End (kWh)|m-1,700,741.5|m-2,,55", "", "refused: .*no start reading"},
		{"Meter,Month,Reading (kWh)|m-1,Oct,700|m-1,Nov,741.5", "", "41.5 kWh"},
		{"Meter,Lifetime energy (kWh)|m-1,741.5", "", "asks: .*--count-from cluster: 741.5 kWh"},
		{"Meter,Peak (kWh),Off-peak (kWh),Total (kWh)|m-1,10,20,30", "", "30 kWh"},
		{"Meter,Day consumption (kWh),Night (kWh)|m-1,10,20", "", "asks: .*both have energy"},
		{"Meter,Start (kWh),End (kWh),CT ratio|m-1,700,741.5,20", "", "asks: .*may multiply"},
	})
	check(t, company().counted("m-1", 700*kWh), []example{
		{"Meter,Awali,End reading (kWh)|m-1,700,741.5", "", "41.5 kWh"},
		{"Meter,Matumizi (kWh)|m-1,41.5", "value-column=2", "41.5 kWh"},
		{"Meter,Usomaji (kWh)|m-1,741.5", "", `asks: .*--values interval: 741.5 kWh.*--values register: 41.5 kWh`},
		{"Meter,Start,End,Delivered (kWh)|m-1,660,700,40", "", "refused: .*would count twice"},
	})
}

func TestTheMonthOfASheet(t *testing.T) {
	const refused = "refused: .*(2026-10|2025-11)"
	for _, form := range [][3]string{
		{"Month", "November", "October"},
		{"Month", "11", "10"},
		{"Month", "202611", "202610"},
		{"Billing month", "2026-11", "2026-10"},
		{"Month", "Nov-26", "Nov-25"},
		{"Mois", "novembre 2026", "octobre 2026"},
		{"Period", "11/2026", "10/2026"},
		{"Month", "01/11/2026", "01/10/2026"},
		{"Kipindi", "Novemba", "Oktoba"},
		{"Cycle", "202611", "202610"},
		{"Year", "2026", "2025"},
		{"Date", "2026-11", "2026-10"},
		{"Month of supply", "11", "10"},
		{"月份", "2026年11月", "2026年10月"},
		{"Period", "25/10/2026 - 24/11/2026", "01/10/2026 - 01/11/2026"},
		{"Period", "1-30 Nov 2026", "1-31 Oct 2026"},
		{"From,To", "2026-11-01,2026-12-01", "2026-10-01,2026-11-01"},
		{"Kuanzia,Hadi", "11/01/2026,11/30/2026", "10/01/2026,10/31/2026"},
		{"Reading date", "2026-12-02", "2026-11-02"},
		{"Timestamp", "2026-11-30 23:59", "2026-10-31 23:59"},
	} {
		check(t, company(), []example{
			{"Meter," + form[0] + ",Delivered (kWh)|m-1," + form[1] + ",41.5", "", "41.5 kWh"},
			{"Meter," + form[0] + ",Delivered (kWh)|m-1," + form[2] + ",41.5", "other-months=skip", refused},
		})
	}
	check(t, company(), []example{
		{"Meter,Month,kWh|m-1,last,1", "", `refused: .*"last" is no single month.*--ignore-column Month`},
		{"Meter,Month,kWh|m-1,last,1", "ignore-column=Month", "1 kWh"},
		{"Meter,From,To,kWh|m-1,2026-10-01,2026-11-30,1", "", "refused: .*no single month"},
		{"Sales report for October 2026|Meter,kWh|m-1,1", "", refused},
		{"Month:,Oct|Meter,kWh|m-1,1", "", refused},
		{"Period: 01.10.2026 to 31.10.2026|Meter,kWh|m-1,1", "", refused},
		{"Sales report for November 2026|Meter,kWh|m-1,1", "", "1 kWh"},
		{"Meter,Delivered October (kWh)|m-1,1", "", refused},
		{"Meter,Sep-26 (kWh),Oct-26 (kWh),Nov-26 (kWh)|m-1,50,60,7", "", "7 kWh"},
		{"Meter,Month,kWh|m-1,Oct,5|m-1,Nov,7", "", "asks: .*--other-months skip: 7 kWh"},
		{"Meter,Date,kWh|m-1,11/10/2026,5|m-1,25/10/2026,7", "", "refused: .*no day in 2026-11"},
		{"Meter,Month,Day,kWh|m-1,2026-11,3,5|m-1,2026-11,4,1", "", "6 kWh"},
	})
}

func TestUnitsOfASheet(t *testing.T) {
	check(t, company(), []example{
		{"Meter,Delivered,Kipimo|m-1,41500,Wh|m-2,1,kWh", "", "42.5 kWh"},
		{"Meter,Delivered (kWh),UoM|m-1,41500,Wh", "", "refused: .*says kWh, and .* says Wh"},
		{"Meter,Unit,Delivered (kWh)|m-1,B3,41.5", "", "41.5 kWh"},
		{"Meter,Delivered|m-1,500", "", `asks: .*500 has no unit.*--unit kwh: 500 kWh.*--unit wh: 0.5 kWh`},
		{"All values in Wh|Meter,Delivered|m-1,500", "", "0.5 kWh"},
		{"Meter,Delivered (mWh)|m-1,500", "", "refused: .*milli"},
		{"Meter,Delivered (kWh)|m-1,-5", "", "refused"},
		{"Meter,Delivered (kWh)|m-1,12.2375625|m-2,12.299999999999997", "", "24.537 kWh.*Rounded down.* 1 meter"},
		{"Meter,Date,Delivered (kWh)" + rows(1, 30, func(d int) string { return fmt.Sprintf("m-1,2026-11-%02d,0.0015", d) }), "", "0.045 kWh"},
	})
}

func TestStatusesOfASheet(t *testing.T) {
	const mixed = "Meter,kWh,Status|m-1,10,Active|m-2,20,Estimated|m-3,40,Faulty"
	check(t, company(), []example{
		{"Meter,kWh,Status|m-1,10,Active|m-2,20,OK|m-3,0,Disconnected", "", "30 kWh"},
		{mixed, "", "asks: .*1 estimated, 1 faulty.*--count-status estimated: .*70 kWh.*30 kWh"},
		{mixed, "count-status=Estimated;skip-status=faulty", "30 kWh.*Skipped for their status.*1 faulty"},
		{mixed, "ignore-column=Status", "70 kWh"},
		{"Meter,kWh,Connected|m-1,10,yes", "", "10 kWh"},
		{"Meter,kWh,Active|m-1,10,no", "", "asks: .*not-active"},
		{"Meter,kWh,Status|m-1,10,故障|m-2,1,正常", "skip-status=故障;count-status=正常", "1 kWh"},
		{"Meter,kWh,Status|m-1,10,X7", "", "asks: .*x7"},
		{"Meter,kWh,Hali|m-1,10,sawa|m-2,5,meter faulty", "", "asks: .*1 meter-faulty: "},
		{"Meter,kWh,Estimated?|m-1,10,no|m-2,5,yes", "", "asks: .*: 15 kWh.*: 10 kWh"},
		{"Meter,kWh,Status|m-1,10,OK|m-2,,Disconnected", "skip-status=disconnected", "10 kWh"},
		{"Meter,Start (kWh),End (kWh),Status|m-1,1,11,OK|m-2,5,9,Estimated", "skip-status=estimated", "10 kWh"},
	})
}

func TestTotalsOfASheet(t *testing.T) {
	const two = "Meter,Village,Delivered (kWh)|m-1,A,10.5|m-2,A,20|"
	check(t, company(), []example{
		{two + "Total,,30.5", "", "30.5 kWh on 2 meters. Not"},
		{two + "Grand total,,30.5 kWh", "", "30.5 kWh on 2 meters"},
		{two + ",,30.5", "", "30.5 kWh on 2 meters"},
		{two + "合计,,30.5", "", "30.5 kWh on 2 meters. Read as totals"},
		{two + "Subtotal A,,30.5|m-3,B,4|,Subtotal B,4|Jumla kuu,,34.5", "", "34.5 kWh on 3 meters"},
		{two + "Total,,40.5", "", "refused: line 4 has the total"},
		{two + "Total,,40.5 kWh", "", "refused: line 4 has the total"},
		{two + "合计,,40.5", "", "30.5 kWh on 2 meters, and 1 unknown meter"},
		{two + "All villages,,30.5|,,20", "", "refused: .*no meter, and is no total"},
		{"Meter,Delivered (kWh)|m-1,41.5|,41.5|m-2,4", "", "refused: .*no meter, and is no total"},
		{"Meter,2026-11-01,2026-11-02,2026-11-03,Total|m-1,1,3,2,9", "", "refused: .*the days add up to 6"},
		{hourly(0, 23, "Z") + "|Total,,6.6", "", "6.6 kWh"},
		{hourly(0, 23, "Z") + "|Total,,9.6", "", "asks: line 26 has the total"},
		{"Meter,Connections|h-1,x|h-2,x|Total,3", "", "refused: line 4 has the total"},
		{"Meter,Connections|h-1,1|Okello,1", "", "1 connection on 1 meter, and 1 unknown meter"},
	})
}

func TestDailyValuesThatMayBeCounters(t *testing.T) {
	rising := func(title string, from float64) string {
		return "Meter,Date," + title + rows(1, 28, func(d int) string { return fmt.Sprintf("m-1,2026-11-%02d,%.1f", d, from+float64(d)/2) })
	}
	check(t, company(), []example{
		{rising("Energy (kWh)", 10), "", `(asks: .*--values interval: 483 kWh.*--values register|asks: .*--count-from)`},
		{rising("Energy (kWh)", 10), "values=register", `asks: .*--count-from file: 13.5 kWh.*--count-from cluster: 24 kWh`},
		{rising("Energy (kWh)", 700), "values=register", "13.5 kWh.*Counted from the first reading"},
		{rising("Delivered (kWh)", 10), "", `asks: .*--values interval: 483 kWh`},
		{rising("Delivered (kWh)", 7000), "", `asks: .*--values register: 13.5 kWh`},
		{"Meter,Date,Delivered (kWh)|m-1,2026-11-10,10|m-1,2026-11-20,10.5|m-1,2026-11-30,11", "", "31.5 kWh"},
		{"Meter,Date,Energy (kWh)" + rows(1, 9, func(d int) string { return fmt.Sprintf("m-1,2026-11-%02d,1.5", d) }), "", "(asks|13.5 kWh.*small, round values)"},
		{"Meter,Date,Delivered (kWh)" + rows(1, 20, func(d int) string { return fmt.Sprintf("m-1,2026-11-%02d,90.%d", d, d%2) }), "", "1,801 kWh"},
		{"Meter,Date,kWh" + rows(1, 3, func(m int) string {
			return fmt.Sprintf("m-%d,2026-11-01,2|m-%[1]d,2026-11-15,10|m-%[1]d,2026-11-30,30", m)
		}), "", "126 kWh"},
		{"Meter,Date,kWh" + rows(1, 3, func(m int) string { return fmt.Sprintf("m-%d,2026-11-15,200|m-%[1]d,2026-11-30,207", m) }), "", "asks"},
		{rising("Register (kWh)", 10), "", "24 kWh"},
		{rising("Register (kWh)", 700), "", `asks: .*begins at 700.5 kWh.*--count-from file: 13.5 kWh.*--count-from cluster: 714 kWh`},
		{rising("Register (kWh)", 700) + "|m-1,2026-10-31,700", "", "14 kWh"},
		{"Meter,Date,Register (kWh)|m-1,2026-11-01,0|m-1,2026-11-20,5|m-1,2026-12-01,8", "", "asks: .*--other-months skip: 5 kWh.*--labels start: 8 kWh"},
	})
}

func TestAWorkbookIsReadLikeItsText(t *testing.T) {
	const lines = "Meter,Month,Opening reading,Closing reading,Consumption (kWh),Amount,Status|m-1,November,700,741.125,41.125,20.75,Active|Total,,,,41.125,20.75,"
	if got := outcome(t, save(t, "in.xlsx", lines), company(), ""); !strings.HasPrefix(got, "41.125 kWh on 1 meter") {
		t.Error(got)
	}
}

func TestAnUnknownMeterIsListedOnce(t *testing.T) {
	hours := "meter,time,kwh" + rows(0, 199, func(i int) string { return fmt.Sprintf("x-%d,2026-11-03T%02d:00:00Z,0.%d", i/20, i%20, 1+i%7) })
	file, err := readPath(save(t, "in.csv", hours), company())
	if err != nil || len(file.Unknown) != 10 || len(file.Problems) > 0 {
		t.Errorf("%v, %v", file.Unknown, err)
	}
}

func FuzzRead(f *testing.F) {
	f.Add("Meter,Month,Start,End,kWh,Status|m-1,Nov,1,3,2,ok|Total,,,,2,")
	f.Add("Meter,2026-11-01,2026-11-02,2026-11-03|m-1,1,2,3")
	f.Add("meter,time,kwh|m-1,2026-11-01 00:00,1|m-1,2026-11-01 01:00,2")
	f.Fuzz(func(t *testing.T, lines string) {
		r := company()
		file, _ := readPath(save(t, "in.csv", lines), r)
		for id, list := range file.Deliveries {
			for _, d := range list {
				if _, known := r.Meters[id]; !known || d.Until != 0 && (d.Until <= r.begins() || d.Until > november.End()) {
					t.Errorf("meter %s has %+v", id, d)
				}
			}
		}
	})
}

func BenchmarkASheetOfTenThousandMeters(b *testing.B) {
	var ids []string
	var lines strings.Builder
	lines.WriteString("Meter,Customer,Month,Delivered (kWh),Amount")
	for i := range 10_000 {
		ids = append(ids, fmt.Sprint("s-", i))
		fmt.Fprintf(&lines, "|s-%d,Customer %[1]d,2026-11,%d.5,%d", i, i%90, i%700)
	}
	r, path := company(ids...), save(b, "in.csv", lines.String())
	for b.Loop() {
		if file, err := readPath(path, r); err != nil || len(file.Deliveries) != len(ids) {
			b.Fatal(err)
		}
	}
}
