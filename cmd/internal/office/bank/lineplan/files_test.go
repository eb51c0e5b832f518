package lineplan

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// A bankRow is "5 -4.90 B1 Account fee": the day in January, the amount, the bank's reference and the text. The text may
// begin with an account in brackets, whose holder is then the other party, and with "RETURN" for a reversal. Rows
// that are joined by " + " are the payments of one entry.
type bankRow struct {
	day, id, party, iban, text string
	amount                     *big.Int
	parts                      []bankRow
}

func parseRow(text string) (r bankRow) {
	if parts := strings.Split(text, " + "); len(parts) > 1 {
		r = parseRow(parts[0])
		r.parts, r.amount = words.Each(parts, parseRow), new(big.Int)
		for _, part := range r.parts {
			r.amount.Add(r.amount, part.amount)
		}
		return r
	}
	cells := strings.SplitN(text, " ", 4)
	r = bankRow{day: fmt.Sprintf("2027-01-%02s", cells[0]), amount: signedCents(cells[1]), id: cells[2], text: cells[3]}
	if account, rest, has := strings.Cut(strings.TrimPrefix(r.text, "["), "] "); has {
		r.party, r.iban, _ = strings.Cut(addresses[account], ", ")
		r.text = rest
	}
	return r
}

func parse(text string) bankstatement.Statement {
	s := must(bankstatement.Parse([]byte(text), bankstatement.Options{Money: euros, Account: giro}))
	return must(s, s.Check())
}

func opened(balance string) *big.Int {
	if balance == "0" {
		return new(big.Int)
	}
	return signedCents(balance)
}

func camtAmount(amount *big.Int) string {
	sign := map[bool]string{true: "DBIT", false: "CRDT"}[amount.Sign() < 0]
	return fmt.Sprintf(`<Amt Ccy="EUR">%s</Amt><CdtDbtInd>%s</CdtDbtInd>`, euros.Plain(new(big.Int).Abs(amount).String()), sign)
}

func (r bankRow) camtDetails() string {
	if r.parts != nil {
		return strings.Join(words.Each(r.parts, bankRow.camtDetails), "")
	}
	party, reason := "Dbtr", ""
	if strings.HasPrefix(r.text, "RETURN") {
		reason = "<RtrInf><Rsn><Cd>AC04</Cd></Rsn></RtrInf>"
	}
	if (r.amount.Sign() < 0) == (reason == "") {
		party = "Cdtr"
	}
	return fmt.Sprintf("<TxDtls>%s<RltdPties><%s><Nm>%s</Nm></%[2]s><%[2]sAcct><Id><IBAN>%[4]s</IBAN></Id></%[2]sAcct></RltdPties><RmtInf><Ustrd>%[5]s</Ustrd></RmtInf>%s</TxDtls>",
		camtAmount(r.amount), party, r.party, r.iban, r.text, reason)
}

// camt returns a camt.053 statement with an opening balance, or without one a camt.054 notification.
func camt(opening string, texts ...string) bankstatement.Statement {
	rows, entries, total := words.Each(texts, parseRow), "", new(big.Int)
	for _, r := range rows {
		total.Add(total, r.amount)
		entries += fmt.Sprintf("<Ntry>%s<Sts>BOOK</Sts><BookgDt><Dt>%s</Dt></BookgDt><AcctSvcrRef>%s</AcctSvcrRef><NtryDtls>%s</NtryDtls></Ntry>",
			camtAmount(r.amount), r.day, r.id, r.camtDetails())
	}
	if opening == "" {
		return parse("<Document><Ntfctn>" + entries + "</Ntfctn></Document>")
	}
	const balance = "<Bal><Tp><CdOrPrtry><Cd>%s</Cd></CdOrPrtry></Tp>%s<Dt><Dt>%s</Dt></Dt></Bal>"
	balances := fmt.Sprintf(balance, "OPBD", camtAmount(opened(opening)), rows[0].day) +
		fmt.Sprintf(balance, "CLBD", camtAmount(total.Add(total, opened(opening))), rows[len(rows)-1].day)
	return parse("<Document><Stmt>" + balances + entries + "</Stmt></Document>")
}

// table returns a CSV file without the bank's references. Without an opening balance it has no balances.
func table(opening string, texts ...string) bankstatement.Statement {
	text, balance := "Date,Name,Description,Amount\n", new(big.Int)
	if opening != "" {
		text, balance = "Date,Name,Description,Amount,Balance\n", opened(opening)
	}
	for _, r := range words.Each(texts, parseRow) {
		text += fmt.Sprintf("%s,%s,%s,%s", r.day, r.party, r.text, euros.Plain(r.amount.String()))
		if opening != "" {
			text += "," + euros.Plain(balance.Add(balance, r.amount).String())
		}
		text += "\n"
	}
	return parse(text)
}

// request returns what the verb asks for with some flags, such as "decide 2027-01-05:-4.90=treasury".
func (c *committee) request(s bankstatement.Statement, flags ...string) Request {
	r := Request{BankAccount: giro, Statement: s, Book: c.book()}
	var unfinished []string
	for _, flag := range flags {
		switch name, value, _ := strings.Cut(flag, " "); name {
		case DecideFlag:
			r.Decisions = append(r.Decisions, must(ParseDecisions(strings.Split(value, ",")))...)
		case "reopen":
			r.Reopen = append(r.Reopen, value)
		case "void":
			r.Void = append(r.Void, value)
		case EqualLinesFlag:
			r.EqualLines = value
		default:
			unfinished = append(unfinished, value)
		}
	}
	r.HasDelay = c.machine.View().AdminRules().DelayEpochs > 0
	r.Ledger = c.ledger(unfinished...)
	return r
}

// record makes a plan and sends its commands. The same request must then find nothing to record.
func (c *committee) record(s bankstatement.Statement, flags ...string) Plan {
	c.t.Helper()
	plan, err := Make(c.request(s, flags...))
	if err != nil {
		c.t.Fatal(err)
	}
	for _, b := range plan.Commands {
		c.send("ann", "record_statement", &b)
		c.statements = append(c.statements, &fsm.RecordStatement{BankAccount: giro, Opening: b.Opening, Closing: b.Closing})
	}
	again, err := Make(c.request(s, slices.DeleteFunc(flags, func(flag string) bool { return strings.HasPrefix(flag, "reopen") })...))
	if err != nil || len(again.Commands) > 0 {
		c.t.Fatalf("a second run gives %v, %+v", err, again.Commands)
	}
	return plan
}

// decide records decisions without a file.
func (c *committee) decide(flags ...string) Plan {
	c.t.Helper()
	return c.record(bankstatement.Statement{}, flags...)
}

// lines describes the stored lines from the second of January on, one on each line of the text.
func (c *committee) lines() (text string) {
	for _, n := range c.book().Lines {
		if n.Day == "2027-01-01" {
			continue
		}
		text += "\n" + strings.TrimPrefix(words.LineName(euros, n), "2027-01-") + " " + string(n.State)
		if n.State == treasury.LineUndecided && len(n.Accounts) > 0 {
			text += " holds " + strings.Trim(fmt.Sprint(n.Accounts), "[]")
		}
		for _, k := range n.Bookings {
			reference, _, _ := strings.Cut(k.Reference, " ~")
			text += "; " + strings.Join(strings.Fields(fmt.Sprint(k.Kind, " ", euros.Plain(k.Amount.String()), " ", k.Account, " ", reference)), " ")
		}
	}
	return text
}

func (c *committee) wantLines(want string) {
	c.t.Helper()
	if got := c.lines(); got != strings.ReplaceAll(want, "\t", "") {
		c.t.Errorf("the lines are%s\nwant%s", got, want)
	}
}

// wantAgreement requires that the ledger has the money of the lines, and no gap.
func (c *committee) wantAgreement() {
	c.t.Helper()
	sum := new(big.Int)
	for _, n := range c.book().Lines {
		if n.State != treasury.LineVoid {
			sum.Add(sum, banklines.Signed(n))
		}
	}
	if ledger := c.balance(string(treasury.External(treasury.Asset))); ledger != euros.Plain(sum.String()) || c.book().Gaps() != nil {
		c.t.Errorf("the ledger has %s, and the lines %s with the gaps %v:%s", ledger, euros.Plain(sum.String()), c.book().Gaps(), c.lines())
	}
}

// funded returns a committee whose treasury has got 5,000.00 on the first of January.
func funded(t testing.TB) *committee {
	c := newCommittee(t)
	c.record(camt("0", "1 +5000 B0 Gift"), "decide B0=treasury")
	return c
}
