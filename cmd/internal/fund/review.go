package fund

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// headline writes an action with some units of at least one row, and with the claims of the rows.
func headline(action string, rows []row, units func(row) uint64) string {
	markets := words.GroupBy(rows, func(w row) string { return w.Market })
	sums := words.Each(markets, func(group []row) string { return sumOf(group, units) })
	party := "claim " + rows[0].claim.String()
	if claims := byClaim(rows); len(claims) > 1 {
		party = counted(len(claims), "claim")
	}
	return fmt.Sprintf("%s %s for %s", action, phrase.List(sums, "and"), party)
}

// setHeadline gives the review its [headline] and its claim.
func (f *Findings) setHeadline(action string, rows []row, units func(row) uint64) {
	f.Review.Headline = headline(action, rows, units)
	if len(byClaim(rows)) == 1 {
		f.Review.Claim = rows[0].claim.String()
	}
}

func byClaim(rows []row) [][]row {
	return words.GroupBy(rows, func(w row) claim.Name { return w.claim })
}

func (w row) fact(text string) screen.Fact {
	return screen.Fact{Label: "Meter", Value: quoted.Name(w.Meter) + ": " + text}
}

// addException shows a row, or folds it if the section is long already.
func addException(to *screen.Section, f screen.Fact) {
	if len(to.Facts) < words.ShownProblems {
		to.Facts = append(to.Facts, f)
	} else {
		to.More = append(to.More, f)
	}
}

// reportMoney puts amounts above the notes of the review.
func (f *Findings) reportMoney(amounts ...screen.Fact) {
	f.Review.Reported = slices.Insert(f.Review.Reported, 0, screen.Section{Facts: amounts})
}

// priceOfPart returns the price of some units, rounded down, given that of the whole. An unknown price is 0.
func priceOfPart(amount string, part, whole uint64) *big.Int {
	price, known := new(big.Int).SetString(amount, 10)
	if !known || whole == 0 {
		return new(big.Int)
	}
	price.Mul(price, new(big.Int).SetUint64(part))
	return price.Quo(price, new(big.Int).SetUint64(whole))
}

// priceOf returns the price of some units at the rate of the row's open ones.
func (w row) priceOf(units uint64) *big.Int { return priceOfPart(w.openAmount(), units, w.open) }

// accepts returns the open units that a verdict accepts.
func (w row) accepts(v verdict) uint64 {
	if v.reason == api.Resubmit {
		return 0
	}
	return w.open - min(w.open, w.strikes(v))
}

// reviewVerdicts completes the review with the totals of all claims.
func (b *ballot) reviewVerdicts() {
	if len(b.signed) == 0 {
		return
	}
	accepted := func(w row) uint64 { return w.accepts(w.cast) }
	b.setHeadline("Accept", b.signed, accepted)
	b.Review.Lead = "A verdict is final."
	claims := byClaim(b.signed)
	for _, rows := range claims {
		section := verdictSection(rows)
		if len(claims) > 1 {
			section.Title = headline("Accept", rows, accepted)
		}
		b.Review.Signed = append(b.Review.Signed, section)
	}
	claimed, eligible, _ := pricesOf(b.signed)
	b.reportMoney(
		screen.Fact{Label: "Claimed", Value: b.money.Amount(claimed.String())},
		screen.Fact{Label: "Not accepted", Value: b.money.Amount(new(big.Int).Sub(claimed, eligible).String())},
		screen.Fact{Label: "Accepted", Value: b.money.Amount(eligible.String()) + "; a ceiling can pay less"},
	)
}

// verdictSection lists the totals by reason, and then the verifier's own findings. It folds the other rows.
func verdictSection(rows []row) screen.Section {
	s := screen.Section{Facts: words.Each(totalsByReason(rows), func(total string) screen.Fact { return screen.Fact{Label: "Total", Value: total} })}
	var whole []screen.Fact
	for _, w := range rows {
		lowered := w.fact(fmt.Sprintf("%s of %s (%s)", w.quantity(w.accepts(w.cast)), w.quantity(w.open), quoted.Name(w.cast.reason)))
		switch w.cast.reason {
		case "":
			whole = append(whole, w.fact(w.quantity(w.open)))
		case oracle.ExcludedSample:
			s.More = append(s.More, lowered)
		default:
			addException(&s, lowered)
		}
	}
	s.Facts = append(s.Facts, screen.Fact{Label: "As claimed", Value: counted(len(whole), "row")})
	s.More = append(s.More, whole...)
	return s
}

// reviewContests completes the review of the rows with new contests.
func (k *contests) reviewContests(note string, money phrase.Money) {
	if len(k.added) == 0 {
		return
	}
	var s screen.Section
	if note != "" {
		s.Facts = []screen.Fact{{Label: "Note", Value: quoted.Text(note)}}
	}
	price := new(big.Int)
	for _, w := range k.added {
		addException(&s, w.fact(w.quantity(w.contested)))
		price.Add(price, priceOfPart(w.Struck.Amount, w.contested, w.struck))
	}
	k.setHeadline("Contest", k.added, func(w row) uint64 { return w.contested })
	k.Review.Unproven = true // the commands have only the numbers of settlements
	k.Review.Lead = "The admins decide. A contest costs nothing, and cannot be changed."
	k.Review.Signed = []screen.Section{s}
	k.reportMoney(screen.Fact{Label: "Contested", Value: money.Amount(price.String())})
}

// reviewReadings completes the review with the totals of the company's file.
func (s *submission) reviewReadings() {
	if len(s.claimed) == 0 {
		return
	}
	s.setHeadline("Submit", s.claimed, func(w row) uint64 { return w.claimed })
	s.Review.Lead = "You can send a corrected file until the verifier has signed."
	s.Review.Signed = []screen.Section{{
		Facts: []screen.Fact{{Label: "Meters", Value: phrase.Number(uint64(len(s.claimed)))}},
		More:  words.Each(s.claimed, func(w row) screen.Fact { return w.fact(w.quantity(w.claimed)) }),
	}}
	s.reportMoney(screen.Fact{Label: "Claimed", Value: "about " + s.money.Amount(s.priceOf(s.ids).String()) + "; a ceiling can pay less"})
}

// priceOf estimates the price of the deliveries of some meters.
func (s *submission) priceOf(ids []string) *big.Int {
	sum := new(big.Int)
	for _, id := range ids {
		m := s.meters[id]
		for _, d := range s.planned[id] {
			line, _ := oracle.LineAt(s.lines, m.Market, d.at)
			sum.Add(sum, oracle.PriceOf(d.units, line.Price(uint64(s.markets[m.Market].UnitPrice)), m.Decimals).Big())
		}
	}
	return sum
}
