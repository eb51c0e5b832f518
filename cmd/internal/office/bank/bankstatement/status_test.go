package bankstatement

import (
	"fmt"
	"strings"
	"testing"
)

// statusFile returns a report on the file F. Each part is the content of its element; "" leaves a part out.
func statusFile(version int, group, block, transfer string) string {
	if transfer != "" {
		block += "<TxInfAndSts><OrgnlEndToEndId>F-0001</OrgnlEndToEndId>" + transfer + "</TxInfAndSts>"
	}
	if block != "" {
		block = "<OrgnlPmtInfAndSts><OrgnlPmtInfId>F</OrgnlPmtInfId>" + block + "</OrgnlPmtInfAndSts>"
	}
	return fmt.Sprintf(`<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.002.001.%02d"><CstmrPmtStsRpt>`+
		`<OrgnlGrpInfAndSts><OrgnlMsgId>F</OrgnlMsgId>%s</OrgnlGrpInfAndSts>%s</CstmrPmtStsRpt></Document>`, version, group, block)
}

func element(name, content string) string { return "<" + name + ">" + content + "</" + name + ">" }

// doubted returns the transfers and files of a report that need a decision, with their statuses.
func doubted(t *testing.T, file string) string {
	t.Helper()
	s, err := Parse([]byte(file), Options{})
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, m := range s.Rejections {
		if m.Problem != "" {
			list = append(list, first(first(m.Order, m.File)+" "+m.Returned+" "+m.Party))
		}
	}
	return strings.Join(list, ", ")
}

func TestOnlyListedStatusesAreHarmless(t *testing.T) {
	for version := 3; version <= 14; version++ {
		for code, isHarmless := range map[string]bool{
			"ACCP": true, "ACTC": true, "ACSP": true, "ACSC": true, "ACCC": true, "ACWC": true, "RCVD": true, "RCVC": true,
			"RVNM": false, "RVMC": false, "RVNA": false, "RVCM": false, "PDNG": false, "BLCK": false, "PATC": false,
			"CANC": false, "ACWP": false, "ACXX": false, "HELD": false,
		} {
			for name, test := range map[string]struct{ file, id string }{
				"group":    {statusFile(version, element("GrpSts", code), "", ""), "F"},
				"block":    {statusFile(version, element("GrpSts", "ACTC"), element("PmtInfSts", code), ""), "F"},
				"transfer": {statusFile(version, element("GrpSts", "ACSC"), "", element("TxSts", code)), "F-0001"},
			} {
				want := test.id + " " + code
				if isHarmless {
					want = ""
				}
				if got := doubted(t, test.file); got != want {
					t.Errorf("version %d, %s of a %s: %q, want %q", version, code, name, got, want)
				}
			}
		}
	}
}

func TestStatusesOfSeveralLevels(t *testing.T) {
	group := func(code string) string { return element("GrpSts", code) }
	count := func(n, code string) string {
		return element("NbOfTxsPerSts", element("DtldNbOfTxs", n)+element("DtldSts", code))
	}
	mismatch, accepted := element("TxSts", "RVNM"), element("PmtInfSts", "ACCP")
	closed := element("StsRsnInf", element("Rsn", element("Cd", "AC04")))
	pending := statusFile(10, group("PDNG"), "", "")
	for name, test := range map[string]struct{ file, want string }{
		"a mismatch that is named":   {statusFile(10, group("RVCM")+count("1", "RVNM")+count("7", "RCVC"), "", mismatch), "F-0001 RVNM"},
		"one of two that is named":   {statusFile(10, group("RVCM")+count("2", "RVNM"), "", mismatch), "F-0001 RVNM, F RVNM"},
		"only the match is named":    {statusFile(10, group("RVCM"), "", element("TxSts", "RCVC")), "F RVCM"},
		"a rejection that is named":  {statusFile(3, group("PART")+count("1", "RJCT"), "", element("TxSts", "RJCT")), ""},
		"a rejected block":           {statusFile(3, group("PART")+count("3", "RJCT"), element("PmtInfSts", "RJCT"), ""), ""},
		"only counts":                {statusFile(3, count("1", "RJCT")+count("2", "ACCP"), "", ""), "F RJCT"},
		"harmless counts":            {statusFile(3, count("0", "RJCT")+count("2", "ACCP"), "", ""), ""},
		"a part without details":     {statusFile(3, group("PART"), accepted, ""), "F RJCT"},
		"a block against its group":  {statusFile(3, group("RJCT"), accepted, ""), "F RJCT"},
		"a reason without a status":  {statusFile(10, group("ACCP"), "", closed), "F-0001 AC04"},
		"the same for a block":       {statusFile(10, group("ACCP"), closed, ""), "F AC04"},
		"the reason for a change":    {statusFile(10, group("ACWC"), "", closed), ""},
		"no status":                  {statusFile(3, "", "", ""), "F"},
		"the bank's own":             {statusFile(14, "", "", element("TxSts", element("Prtry", "on hold"))), "F-0001 ON HOLD"},
		"a recipient in version 03":  {statusFile(3, "", "", mismatch+"<OrgnlTxRef><Cdtr><Nm>Sun</Nm></Cdtr></OrgnlTxRef>"), "F-0001 RVNM Sun"},
		"a recipient in version 10":  {statusFile(10, "", "", mismatch+"<OrgnlTxRef><Cdtr><Pty><Nm>Sun</Nm></Pty></Cdtr></OrgnlTxRef>"), "F-0001 RVNM Sun"},
		"pending, and then paid":     {zipOf(t, "a", pending, "b", statusFile(10, group("ACSC"), "", "")), ""},
		"pending, and only received": {zipOf(t, "a", pending, "b", statusFile(10, group("ACTC"), "", "")), "F PDNG"},
	} {
		if got := doubted(t, test.file); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}
