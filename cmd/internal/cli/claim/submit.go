package claim

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func submitCommand() *cli.Command {
	return &cli.Command{
		Name: "submit", Usage: "sign and send a company's results of one month", ArgsUsage: "FILE",
		Description: `FILE is an xlsx or CSV sheet with the column Meter. Each row has one of these values:

   Delivered (kWh)   the units of the month, or of the day in the column Date
   Register (kWh)    the meter's counter at the end of the month, or of that day
   Connections       1 for a house that is connected now, with its own meter id

Other columns, such as the names of customers, are never sent. The column Date is needed if the
price or the ceiling of the agreement changed within the month.

   tallyvault claim submit november.xlsx --month 2026-11 --key sola.key

You can give a corrected file until the verifier has signed. Only the changed rows are sent.`,
		Flags:  signerFlags("the provider", monthFlag(), &cli.StringFlag{Name: "payer", Usage: "`NAME` of the payer, if you have agreements with several"}),
		Before: shell.NeedsAnd(checkMonth, "month", "key", "genesis"),
		Action: connected(submit),
	}
}

// A submission has what the cluster knows of a claim, and the readings that it lacks.
type submission struct {
	*run
	name      claim.Name
	agreement api.Agreement
	meters    map[string]api.Meter
	markets   map[string]api.Market
	known     map[string]row
	returned  map[string]claim.Month   // of a meter's row that can be sent again, before this month
	open      map[string][]api.Reading // by meter, in order of measuring
	readings  []command.Reading
	claimed   map[string]uint64 // register units, by meter
	outside   map[string]bool   // meters with units that no line covers
	unchanged int
}

func submit(r *run) error {
	s, err := r.newSubmission()
	if err != nil {
		return err
	}
	delivered, err := s.readDeliveries()
	if err != nil {
		return err
	}
	absent, kept := 0, []string{}
	for _, id := range slices.Sorted(maps.Keys(s.meters)) {
		switch m := s.meters[id]; {
		case delivered[id] != nil:
			s.plan(m, delivered[id])
		case s.known[id].Meter != "":
			if s.known[id].Claimed.Units != "0" {
				kept = append(kept, id)
			}
		case m.Waiting > 0 && m.Newest == nil && m.Base.MeasuredAt < s.endOf(m): // only a reading can credit them
			s.plan(m, []delivery{{at: s.endOf(m)}})
		case m.Highest == 0 && m.CountsFrom < s.name.Month.End() && s.endOf(m) > (s.name.Month-1).End():
			absent++
		}
	}
	if err := r.refusal(); err != nil {
		return err
	}
	s.summarize(absent, kept)
	if r.c.Bool("check") {
		return nil
	}
	return s.sendReadings()
}

func (r *run) newSubmission() (s *submission, err error) {
	s = &submission{run: r, markets: map[string]api.Market{}, known: map[string]row{}, returned: map[string]claim.Month{}, claimed: map[string]uint64{}, outside: map[string]bool{}}
	if s.name.Month, _ = claim.ParseMonth(r.c.String("month")); r.node.Now().UnixMilli() < s.name.Month.End() {
		return nil, shell.WithAdvice(fmt.Errorf("%s has not ended yet", s.name.Month), "Submit it from %s on.", words.Time(s.name.Month.End()))
	}
	if s.name.Provider, err = r.signer(genesis.RoleProvider, "submits a claim"); err != nil {
		return nil, err
	}
	agreements, err := readAll(r, api.GetAgreements, url.Values{"provider": {s.name.Provider}})
	agreements = slices.DeleteFunc(agreements, func(a api.Agreement) bool { return cmp.Or(r.c.String("payer"), a.Payer) != a.Payer })
	switch {
	case err != nil:
		return nil, err
	case len(agreements) == 0:
		return nil, shell.WithAdvice(fmt.Errorf("%s has no agreement with %s", s.name.Provider, cmp.Or(r.c.String("payer"), "any payer")), "The admins make one: tallyvault agreement set --help")
	case len(agreements) > 1:
		return nil, shell.Usage("%s has agreements with several payers: name one with --payer", s.name.Provider)
	}
	s.agreement, s.name.Payer = agreements[0], agreements[0].Payer
	if s.meters, err = r.meters(s.name); err != nil {
		return nil, err
	}
	markets, err := readAll(r, api.GetMarkets, nil)
	for _, m := range markets {
		s.markets[m.Market] = m
	}
	if err == nil {
		s.open, err = r.openReadings(s.meters)
	}
	return s, cmp.Or(err, s.loadRows())
}

// loadRows reads the rows of the claim, and the returned ones of earlier months.
func (s *submission) loadRows() error {
	claims, err := readAll(s.run, api.GetClaims, url.Values{"payer": {s.name.Payer}, "provider": {s.name.Provider}})
	for _, c := range claims {
		n := nameOf(c)
		if err != nil || n.Month > s.name.Month || n.Month < s.name.Month && c.Returned == 0 {
			continue
		}
		var rows []api.ClaimRow
		rows, err = s.rows(n)
		for _, one := range rows {
			if m := s.meters[one.Meter]; n == s.name {
				s.known[one.Meter] = row{ClaimRow: one}
			} else if one.Stage == api.ClaimReturned && m.Base != nil && m.Base.MeasuredAt < n.Month.End() && !s.isTooOld(m, n.Month.End()) {
				s.returned[one.Meter] = n.Month
			}
		}
	}
	return err
}

func (s *submission) isTooOld(m api.Meter, at int64) bool {
	return s.node.Now().UnixMilli()-at > s.markets[m.Market].MaxReadingAgeMs
}

// endOf returns the time of a meter's last reading in the month.
func (s *submission) endOf(m api.Meter) int64 {
	return min(s.name.Month.End(), cmp.Or(m.Until, s.name.Month.End()))
}

// changesOf returns the times at which a meter's line begins or ends or the ceiling fell, in order.
func (s *submission) changesOf(m api.Meter) (times []int64) {
	for _, l := range s.agreement.Lines {
		if l.Market == m.Market {
			times = append(times, l.From, l.Until)
		}
	}
	for _, earlier := range s.agreement.Earlier {
		times = append(times, earlier.Until)
	}
	return slices.Sorted(slices.Values(times))
}

// isCovered reports whether a line of the agreement covers the time before a reading.
func (s *submission) isCovered(m api.Meter, at int64) bool {
	return slices.ContainsFunc(s.agreement.Lines, func(l api.AgreementLine) bool {
		return l.Market == m.Market && l.From < at && at <= cmp.Or(l.Until, at)
	})
}

// timesOf returns the times of a meter's readings: at each change of its terms, and at the end. Then no reading covers two
// prices, and nothing is estimated. If the terms changed or a rehearsal ended since a reading before the month, one without
// units opens it.
func (s *submission) timesOf(m api.Meter, since int64) (opening, times []int64) {
	begins, ends, gap := max((s.name.Month-1).End(), m.CountsFrom), s.endOf(m), max(m.IntervalMs/2, 1) // the cluster refuses closer readings
	changes := s.changesOf(m)
	skipped := func(at int64) bool { return since < at && at <= begins }
	if begins-since >= gap && ends-begins > gap && (slices.ContainsFunc(changes, skipped) || skipped(s.markets[m.Market].LiveSince)) {
		begins++ // the first instant belongs to the month before
		opening = []int64{begins}
	}
	for _, at := range changes {
		if at-begins >= gap && ends-at >= gap {
			times, begins = append(times, at), at
		}
	}
	return opening, append(times, ends)
}

// plan adds the readings of one meter, as far as the cluster lacks them.
func (s *submission) plan(m api.Meter, list []delivery) {
	w, line := s.known[m.Meter], list[0].line
	w.Unit, w.Decimals = m.Unit, m.Decimals
	start, since, ok := s.startOf(m, w, line)
	if !ok {
		return
	}
	opening, times := s.timesOf(m, since)
	switch {
	case len(times) > 1 && line > 0 && !list[0].dated:
		s.problem(line, "meter %s: the agreement changes on %s. Add the column Date, with a row for the days before and one for those after", m.Meter, words.Time(times[0]))
		return
	case opening != nil && list[0].register:
		s.problem(line, "meter %s was last read on %s, and its terms have changed since. Give the units of this month in the column Delivered", m.Meter, words.Time(since))
		return
	}
	register, before := start, len(s.readings)
	for _, at := range slices.Concat(opening, times) {
		previous := register
		for ; len(list) > 0 && list[0].at <= at; list = list[1:] {
			if list[0].apply(register) < register {
				s.problem(list[0].line, "meter %s shows %s, less than the %s before. To claim nothing, give 0 as Delivered. If it was replaced, see tallyvault meter exchange --help",
					m.Meter, w.quantity(list[0].units), w.quantity(register))
				return
			}
			register = list[0].apply(register)
		}
		if at > m.Base.MeasuredAt && s.fits(m, w, line, register, register-previous, at-since) {
			s.add(m, line, register, at)
		}
		if register > previous && !s.isCovered(m, at) {
			s.outside[m.Meter] = true
		}
		since = max(since, at)
	}
	s.claimed[m.Meter] = register - start
	if len(s.readings) == before {
		s.unchanged++
	}
	if m.Base.MeasuredAt >= s.endOf(m) && register-start != w.units(w.Claimed) {
		s.problem(line, "meter %s is decided with %s, and the file has %s. Claim more with the next month; for less, tell the admins", m.Meter, w.quantity(w.units(w.Claimed)), w.quantity(register-start))
	}
}

// startOf returns the register of a meter before the month, and the time of the newest reading that stays.
func (s *submission) startOf(m api.Meter, w row, line int) (register uint64, since int64, ok bool) {
	switch {
	case m.Base == nil:
		s.problem(line, "meter %s has no start. The admins set it: tallyvault meter set --meter %s --start 0 --counts-from DAY --post", m.Meter, phrase.Quote(m.Meter))
		return 0, 0, false
	case s.endOf(m) <= max(m.CountsFrom, (s.name.Month-1).End()):
		s.problem(line, "meter %s does not count in %s: it was registered for a later time, or retired before", m.Meter, s.name.Month)
		return 0, 0, false
	case s.returned[m.Meter] != 0:
		s.problem(line, "meter %s was returned to you in %s. Send that month first, with 0 if you give the row up", m.Meter, s.returned[m.Meter])
		return 0, 0, false
	case m.Base.MeasuredAt > s.name.Month.End():
		s.problem(line, "a later month of meter %s is decided, so %s cannot change any more. Leave the row out", m.Meter, s.name.Month)
		return 0, 0, false
	}
	register, since = uint64(m.Base.Register+m.Waiting), m.Base.MeasuredAt
	register -= min(register, w.units(w.Claimed)-w.units(w.Open))
	for _, r := range s.open[m.Meter] {
		if claim.MonthOf(r.MeasuredAt) < s.name.Month {
			register, since = uint64(*r.Register), r.MeasuredAt
		}
	}
	return register, since, true
}

// fits records a problem if the cluster would refuse or reject a reading.
func (s *submission) fits(m api.Meter, w row, line int, register, grown uint64, elapsed int64) bool {
	switch most := 1.2 * float64(m.Capacity) * float64(elapsed) / float64(time.Hour.Milliseconds()); {
	case m.Highest > 0 && register > uint64(m.Highest):
		s.problem(line, "meter %s counts %s in all, and this would be %s: a connection is claimed once. If it was struck out, ask the admins for a new id", m.Meter, w.quantity(uint64(m.Highest)), w.quantity(register))
	case float64(grown) > most:
		s.problem(line, "meter %s claims %s, and its capacity allows %s in that time. Check the unit, or ask the admins for a higher capacity", m.Meter, w.quantity(grown), w.quantity(uint64(most)))
	default:
		return true
	}
	return false
}

// add adds a reading unless the cluster has it. It replaces another one of the same time.
func (s *submission) add(m api.Meter, line int, register uint64, at int64) {
	next := command.Reading{Market: m.Market, Meter: m.Meter, Register: register, MeasuredAt: time.UnixMilli(at)}
	open := s.open[m.Meter]
	if i := slices.IndexFunc(open, func(r api.Reading) bool { return r.MeasuredAt == at }); i >= 0 {
		if uint64(*open[i].Register) == register {
			return
		}
		id, _ := envelope.ParseIdentity(open[i].Identity) // the client has verified it
		if next.Supersedes = &id; len(open[i].Votes) > 0 {
			s.problem(line, "meter %s has another value than before, and the verifier has signed that one", m.Meter)
		}
	}
	if s.isTooOld(m, at) {
		s.problem(line, "meter %s needs a reading of %s, and market %s takes none that is older than %s. The admins can allow more: tallyvault market set --help",
			m.Meter, words.Time(at-at%1000), m.Market, phrase.Duration(s.markets[m.Market].MaxReadingAgeMs))
	}
	if n := len(open); n > 0 && open[n-1].MeasuredAt > s.name.Month.End() {
		s.problem(line, "meter %s has a later month that builds on this one. Ask the verifier for the verdict %s, and send both again", m.Meter, api.Resubmit)
	}
	s.readings = append(s.readings, next)
}

func (s *submission) summarize(absent int, kept []string) {
	s.say("Claim %s:\n", s.name)
	for _, group := range words.GroupBy(slices.Sorted(maps.Keys(s.claimed)), func(id string) string { return s.meters[id].Market }) {
		var sum claim.Measure
		for _, id := range group {
			sum.Add((&claim.Terms{Decimals: s.meters[id].Decimals}).Measure(s.claimed[id]))
		}
		m := s.meters[group[0]]
		s.say("  %s: %s on %s\n", m.Market, unit.ForPeople(unit.Shift(sum.Units.String(), -claim.Decimals), m.Unit), count(len(group), "meter"))
		if market := s.markets[m.Market]; market.Stage == oracle.StageRehearsal || market.LiveSince > (s.name.Month-1).End() {
			s.say("    This month is a rehearsal there, so it moves no money.\n")
		}
	}
	if len(s.outside) > 0 {
		s.say("  warning: the agreement pays nothing for some units of %s, which are outside its dates.\n", count(len(s.outside), "meter"))
	}
	if s.unchanged > 0 {
		s.say("  Sent before, and unchanged: %s.\n", count(s.unchanged, "meter"))
	}
	if absent > 0 {
		s.say("  Not in the file, so nothing is claimed for them: %s.\n", count(absent, "meter"))
	}
	if len(kept) > 0 {
		s.say("  Not in the file, but sent before and still claimed: %s, such as %s. To take one back, give 0 as Delivered.\n", count(len(kept), "meter"), kept[0])
	}
}

func (s *submission) sendReadings() error {
	if len(s.readings) == 0 {
		return s.report(s.name)
	}
	slices.SortStableFunc(s.readings, func(a, b command.Reading) int { return strings.Compare(a.Market, b.Market) })
	var parts [][]command.Reading
	for rest := s.readings; len(rest) > 0; rest = rest[len(parts[len(parts)-1]):] {
		parts = append(parts, rest[:command.Fit(shell.FirstRows(s.c, rest))])
	}
	var refused []string
	err := s.send("submit_readings", len(parts), func(i int, h fsm.Header) any {
		b := &fsm.SubmitReadings{Header: h, Market: parts[i][0].Market}
		_, _ = rand.Read(b.Salt[:]) // never fails
		for _, r := range parts[i] {
			b.Readings = append(b.Readings, fsm.ReadingRow{Meter: r.Meter, Register: r.Register, MeasuredAt: r.MeasuredAt.UnixMilli(), Supersedes: (*[32]byte)(r.Supersedes)})
		}
		return b
	}, func(i int, o api.Outcome) {
		for _, why := range o.Refused {
			for _, at := range why.Positions {
				refused = append(refused, fmt.Sprintf("%s: %s %s", parts[i][min(at, len(parts[i])-1)].Meter, why.Cause, why.Recovery))
			}
		}
	})
	if err == nil && len(refused) > 0 {
		err = fmt.Errorf("the cluster refused %d of %s, and has the others:\n%s", len(refused), count(len(s.readings), "reading"), listed(refused))
	}
	if err != nil {
		return err
	}
	return s.report(s.name)
}
