//go:build system && linux

package faults

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/readiness"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// week is a little longer than one.
const week = 7*24*time.Hour + 5*time.Hour

// calendar lets weeks pass for the committee. People keep their clocks, and the program corrects them.
type calendar struct {
	ahead       time.Duration // how far the clocks of all nodes are ahead of this machine's
	often, rare steady
}

// trustClocks restarts the nodes with a confirmed time far ahead. They would otherwise wait for hours at each turn of the calendar.
func (r *testbed) trustClocks() {
	r.t.Helper()
	r.restartAll(func(_ int, n *node) {
		n.environment = append(n.environment, "TALLYVAULT_CONFIRM_TIME="+time.Now().AddDate(10, 0, 0).Format(time.RFC3339))
	})
}

// steady is a meter with a constant load.
type steady struct {
	meter, provider string
	register        uint64 // Wh
	last            time.Time
	power           float64 // W
}

// newCalendar registers a second provider. It sends so rarely that nothing is expected from it in a day.
func newCalendar(l *lookout) *calendar {
	l.t.Helper()
	c := &calendar{
		often: steady{meter: field, provider: "sunny", register: 1_002_000, last: time.Now(), power: 250},
		rare:  steady{meter: "hut-1", provider: "cloudy", power: 250},
	}
	l.must("tallyvault key new --principal cloudy --role provider --genesis genesis.json --out cloudy.key")
	l.asAdmins("tallyvault provider register cloudy.json")
	l.asAdmins("tallyvault meter register --meter hut-1 --provider cloudy --payer city --capacity 5 --interval 100h")
	c.rare.last = time.Now()
	c.rare.deliver(l)
	return c
}

// turnWeek lets a week pass. An epoch begins where its last day does, so that the day has figures of its own.
func (c *calendar) turnWeek(l *lookout) {
	l.t.Helper()
	const lastDay = 24 * time.Hour
	c.turn(l, week-lastDay)
	c.rare.deliver(l)
	c.turn(l, lastDay)
}

// turn lets some time pass, until the next epoch.
func (c *calendar) turn(l *lookout, by time.Duration) {
	l.t.Helper()
	c.ahead += by
	for _, n := range l.nodes {
		n.setClock(c.ahead)
	}
	epoch := api.Uint64(0) // the first one at the new time
	took := rig.AwaitWithin(l.t, noticedWithin, "an epoch begins at the new time", func() error {
		s, err := l.status(l.node)
		if err == nil && epoch == 0 && time.UnixMilli(s.Now).After(time.Now().Add(c.ahead-time.Minute)) {
			epoch = s.Epoch
		}
		if err == nil && (epoch == 0 || s.Epoch == epoch) {
			err = fmt.Errorf("it is %s, in epoch %d", time.UnixMilli(s.Now), s.Epoch)
		}
		return err
	})
	l.t.Logf("turned %s in %.1f s", by, took.Seconds())
}

// deliver sends a reading, and waits until it is decided.
func (g *steady) deliver(l *lookout) {
	l.t.Helper()
	key, err := keyfile.Read(filepath.Join(l.dir, g.provider+".key"), nil)
	if err != nil {
		l.t.Fatal(err)
	}
	now := l.watchers[l.node].Now()
	g.register += uint64(g.power * max(now.Sub(g.last).Hours(), 0))
	g.last = now
	_, err = l.sendAs(key.Ed25519(), "m/"+g.meter, &fsm.SubmitReading{
		Market: market, Meter: g.meter, Register: g.register, MeasuredAt: now.UnixMilli(), Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	})
	if err != nil {
		l.t.Fatal(err)
	}
	l.awaitDecisions()
}

// stealKey lets a thief use the keys of two providers for commands of other roles. A day after the last attempt, none counts.
func (c *calendar) stealKey(l *lookout) {
	l.t.Helper()
	l.must("tallyvault key new --principal windy --role provider --genesis genesis.json --out windy.key")
	l.asAdmins("tallyvault provider register windy.json")
	l.must("tallyvault key rotate --key windy.key")
	for _, name := range []string{"sunny", "windy"} {
		l.turns("violations", readiness.Green)
		if out, err := l.shell("tallyvault treasury pause --scope all --reason 'so there' --key " + name + ".key"); err == nil {
			l.t.Errorf("a provider pauses the treasury: %s", out)
		}
	}
	row := l.turns("violations", readiness.Red)
	if !strings.Contains(row.Reason, "windy tried pause") {
		l.t.Errorf("violations: %s", row.Reason)
	}
	names := strings.NewReplacer("sunny", "windy")
	l.repair(row, names)
	l.follow("keys.md", "A key was stolen", names)
	l.turns("violations", readiness.Green)
	c.turnWeek(l)
	if row := l.turns("violations", readiness.Green); row.Reason != "" {
		l.t.Errorf("violations: %s", row.Reason)
	}
}

// repairGateway finds that a gateway has sent nothing for most of a day.
func (c *calendar) repairGateway(l *lookout) {
	l.t.Helper()
	l.repair(l.turns("providers", readiness.Red), strings.NewReplacer("roof-1", field))
	c.often.deliver(l)
	l.turns("providers", readiness.Green)
}

// weeksBehind replaces names in pairs, for admins whose clocks are weeks behind the committee's. Their commands must be valid
// for longer.
func weeksBehind(names ...string) *strings.Replacer {
	return strings.NewReplacer(append(names, "--post", "--post --valid-for 700h")...)
}

// forgetPayment leaves a payment in its timelock for a week, because its recipient is not registered.
func (c *calendar) forgetPayment(l *lookout) {
	l.t.Helper()
	id := l.approve(1, fsm.DisbursementBody{Destination: "payee/bert", Payee: "Bert Meier, DE89 3704 0044 0532 0130 00", Amount: fsm.Amount{Lo: 30}})[0]
	l.turns("timelock", readiness.Green)
	c.turnWeek(l)
	c.often.deliver(l)
	row := l.turns("timelock", readiness.Red)
	if !strings.Contains(row.Reason, id) {
		l.t.Errorf("timelock: %s", row.Reason)
	}
	names := weeksBehind("ID", id, "acme", "bert", "Acme GmbH, AT61 1904 3002 3457 3201", "Bert Meier, DE89 3704 0044 0532 0130 00")
	l.repair(row, names)
	l.follow("treasury.md", "A payment is overdue", names)
	l.turns("timelock", readiness.Green)
}

// grow lets the market go live after two equal weeks. Then its price falls. A market that has rehearsed goes
// on, and one in rehearsal has to wait.
func (c *calendar) grow(l *lookout, tested string) {
	l.t.Helper()
	c.often.power *= 3 // the volume does not count
	c.turnWeek(l)
	c.often.deliver(l)
	l.turns("economics", readiness.Green)
	// By these people's clocks, the committee is weeks ahead, so their commands must be valid for longer.
	const rehearse = "tallyvault market set --market energy --stage rehearsal --yes --valid-for 700h"
	l.asAdmins(rehearse)
	l.governs("1 steady in rehearsal", noticedWithin)
	l.follow("markets.md", "May a market go live?", weeksBehind())
	l.governs("1 live", 24*time.Second+noticedWithin) // a posted change leaves 24 epochs for the signatures
	rig.AwaitWithin(l.t, noticedWithin, "the town can go live", func() error {
		r := l.readiness(tested)
		if !r.Ready {
			return fmt.Errorf("%s %+v", r.Summary, r.Rows[0])
		}
		return nil
	})

	l.asAdmins("tallyvault market set --market energy --unit-price 0.01 --yes --valid-for 700h")
	rig.AwaitWithin(l.t, noticedWithin, "the price is active", func() error {
		var m api.Market
		if l.read(&m, "tallyvault market show energy --json"); m.UnitPrice != 1 {
			return fmt.Errorf("it is %d", m.UnitPrice)
		}
		return nil
	})
	c.turnWeek(l)
	c.often.deliver(l)
	l.turns("economics", readiness.Red)
	l.governs("look at energy", noticedWithin)
	l.asAdmins(rehearse)
	l.turns("governor", readiness.Red)
	c.turnWeek(l)
	c.often.deliver(l)
	c.turn(l, 48*time.Hour)
	l.turns("economics", readiness.Green)
	l.governs("1 steady in rehearsal", noticedWithin)
}

// governs waits until the row of the governor is green with a figure.
func (l *lookout) governs(figure string, within time.Duration) {
	l.t.Helper()
	rig.AwaitWithin(l.t, within, "the governor shows "+figure, func() error {
		if row := l.row("governor"); row.State != readiness.Green || !strings.Contains(row.Figure, figure) {
			return fmt.Errorf("it is %s: %s. %s", row.State, row.Figure, row.Reason)
		}
		return nil
	})
	l.t.Logf("NOTICED the governor shows %q", figure)
}
