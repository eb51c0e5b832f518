package fsm

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// rules2Threshold returns the payloads of rules 2 and 3. Their times count from the start of the script.
func (s *script) rules2Threshold(c *call) any {
	switch c.verb {
	case "set-agreement":
		b := &SetAgreement{Payer: c.text("payer", "city"), Provider: c.text("provider", "sunny"), Version: c.number("version", 1)}
		b.Ceiling = stated(c, "ceiling", func(text string) Amount { return amount(s.parse(text)) })
		for _, row := range c.list("lines", "") { // from:until:price, of which the last two may be empty
			parts := strings.Split(row, ":")
			l := AgreementLine{Market: "energy", From: s.moment(parts[0]), Until: s.moment(parts[1])}
			if parts[2] != "" {
				l.UnitPrice = new(s.parse(parts[2]))
			}
			b.Lines = append(b.Lines, l)
		}
		return b
	case "set-meter":
		return &SetMeters{Meters: []MeterChange{s.meterChange(c)}}
	case "set-admin-rules":
		return &SetAdminRules{Threshold: uint32(c.number("threshold", 2)), DelayEpochs: c.number("delay", 0)}
	case "revoke-principal":
		return &RevokePrincipal{Principal: c.text("name", "")}
	case "set-account":
		return &SetAccount{Principal: c.text("name", ""), Address: c.text("address", "")}
	case "debit":
		b := &Debit{Account: c.text("account", "treasury"), Amount: amount(c.number("amount", 0)), Reference: c.reference(), Note: c.text("note", "gone")}
		s.ids["debit-"+strings.ToLower(b.Reference)] = DebitID(b.Reference)
		return b
	case "correct":
		b := &Correct{Payer: "city", Provider: "sunny", Number: c.number("number", 1), Note: "fraud"}
		for _, row := range c.list("rows", "") { // meter:settlement:units:amount
			parts := strings.Split(row, ":")
			b.Rows = append(b.Rows, CorrectionRow{parts[0], s.parse(parts[1]), s.parse(parts[2]), amount(s.parse(parts[3]))})
		}
		return b
	case "recall":
		b := new(Recall)
		for _, name := range c.list("ids", "") {
			b.Withdrawals = append(b.Withdrawals, s.id(name))
		}
		return b
	case "set-budget":
		return &SetBudget{Destination: c.text("to", ""), Amount: amount(c.number("amount", 0)), Epochs: c.number("epochs", 0)}
	}
	return s.rules4Threshold(c)
}

// reference reads the argument ref, in which an underscore stands for a space.
func (c *call) reference() string { return strings.ReplaceAll(c.text("ref", ""), "_", " ") }

// stated returns the value of an argument, or nil if it is absent.
func stated[T any](c *call, name string, parse func(string) T) *T {
	if !c.has(name) {
		return nil
	}
	return new(parse(c.text(name, "")))
}

// moment returns the time at a duration from the start of the script, and zero for the empty text.
func (s *script) moment(text string) int64 {
	if text == "" {
		return 0
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		s.t.Fatal(err)
	}
	return rigStart + d.Milliseconds()
}

// meterChange reads a row of set_meters. The argument new fills in what a new meter needs.
func (s *script) meterChange(c *call) MeterChange {
	row := MeterChange{
		Meter: c.text("id", ""), Provider: stated(c, "provider", strings.Clone), Payer: stated(c, "payer", strings.Clone),
		Decimals: stated(c, "decimals", func(text string) uint8 { return uint8(s.parse(text)) }), CountsFrom: stated(c, "counts-from", s.moment),
		Start: stated(c, "start", s.parse), Capacity: stated(c, "capacity", s.parse), Until: stated(c, "until", s.moment), Highest: stated(c, "highest", s.parse),
	}
	if c.text("new", "no") == "" {
		row.Market, row.IntervalMs, row.Capacity, row.Decimals = new("energy"), new(int64(1_000)), new(uint64(10_000)), cmp.Or(row.Decimals, new(uint8(3)))
		row.Provider, row.Payer = cmp.Or(row.Provider, new("sunny")), cmp.Or(row.Payer, new("city"))
		s.owner[row.Meter] = *row.Provider
	}
	return row
}

// recover begins the next era. The argument renew names admins who get new keys.
func (s *script) recover(c *call) {
	s.r.tick() // the file needs a cut
	s.result(s.r.begin(s.r.nextEra(func(e *genesis.Era) {
		for _, name := range c.list("renew", "") {
			e.AdminKeys = append(e.AdminKeys, s.r.adminKey(name, name+" renewed"))
			s.r.people[name] = testKey(name + " renewed")
		}
	})))
}

// showRules2 prints the tables of rules 2 and 4.
func (s *script) showRules2(c *call) {
	v := s.r.m.View()
	for _, table := range []struct {
		name  string
		print func()
	}{
		{"admins", func() {
			s.printf("%d of %s, delay %d", v.AdminRules().Threshold, strings.Join(v.Admins(), " "), v.AdminRules().DelayEpochs)
		}},
		{"agreements", func() {
			v.Oracle().Agreements("", "", func(a oracle.Agreement) bool {
				line := fmt.Sprintf("%s/%s version %d: used %v", a.Payer, a.Provider, a.Version, a.Used)
				if a.Ceiling().Limited {
					line += fmt.Sprint(" of ", a.Ceiling().Amount)
				}
				if a.Corrections > 0 {
					line += fmt.Sprintf("; corrections %d, corrected %v, net %v", a.Corrections, a.Corrected, a.NetUsed())
				}
				s.printf("%s", line)
				return true
			})
		}},
		{"budgets", func() {
			for g := range v.Book().Budgets {
				s.printf("%s: %v of %v in %d epochs", cmp.Or(g.Destination, "all"), g.Spent(v.Epoch()), g.Amount, g.Epochs)
			}
		}},
		{"delayed", func() {
			for _, d := range v.Delayed() {
				s.printf("%s: %s by %s, due at %d", s.idName(d.Command.Identity().String()), d.Command.Name(), joinNames(d.Signers), d.Due)
			}
		}},
		{"lines", func() { v.Book().Lines("", s.bankLine) }},
		{"owed", func() {
			v.Book().OwedPayouts(func(p treasury.LostPayout) bool {
				s.printf("%s owes %v, reference %s", p.Account, p.Amount, p.Reference)
				return true
			})
		}},
	} {
		if before := s.out.Len(); c.text(table.name, "no") == "" {
			if table.print(); s.out.Len() == before {
				s.printf("no %s", table.name)
			}
		}
	}
}
