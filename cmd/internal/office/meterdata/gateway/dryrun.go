package gateway

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/device"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
)

// dryRun describes messages.
type dryRun struct {
	config   Config
	meters   map[string]Meter
	terms    map[string]api.Meter // of the meters that the gateway could serve
	failures map[device.Source]bool
	ignored  int
}

// DryRun passes a line about each message to show, until ctx or the input ends. It writes and sends nothing. With a
// client in the configuration, it compares each value with the meter's register.
func DryRun(ctx context.Context, c Config, show func(line string) error) error {
	feeds, err := openFeeds(c.Meters, c.Stdin)
	if err != nil {
		return SettingsError{err}
	}
	d := &dryRun{config: c, meters: map[string]Meter{}, terms: map[string]api.Meter{}, failures: map[device.Source]bool{}}
	for _, m := range c.Meters {
		d.meters[m.ID] = m
	}
	if err := d.readTerms(ctx); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	events, ended := make(chan event), make(chan struct{})
	group.Go(func() error {
		defer close(ended)
		return listen(ctx, feeds, time.Now, events)
	})
	group.Go(func() error { return d.showAll(ctx, events, ended, show) })
	return group.Wait()
}

// readTerms reads the registered meters. Others are no error, so that people can try a device before its registration.
func (d *dryRun) readTerms(ctx context.Context) error {
	if d.config.Client == nil {
		d.config.Advise("Without --genesis and --key, the unit and the values are not compared with the registered meter.\n")
		return nil
	}
	ctx, cancel := transfer.WithTimeout(ctx, d.config.Timeout)
	defer cancel()
	registered, err := readRegistrations(ctx, d.config.Client, d.config.Meters)
	if err != nil {
		return err
	}
	for _, m := range d.config.Meters {
		terms, known := registered.terms[m.ID]
		if known {
			if err := m.checkTerms(terms, d.config.Market); err != nil {
				return SettingsError{err}
			}
			d.terms[m.ID] = terms
			d.config.Advise(retirement(terms, time.Now()))
		}
		if err := registered.check(m, d.config.Market); err != nil {
			d.config.Advise(fmt.Sprintf("warning: a real run would not start: %v\n", err))
		}
	}
	return nil
}

func (d *dryRun) showAll(ctx context.Context, events <-chan event, ended <-chan struct{}, show func(string) error) error {
	for {
		select {
		case e := <-events:
			if e.isState {
				d.reportSource(e)
			} else if err := show(d.describe(e)); err != nil {
				return err
			}
		case <-ended:
			if d.ignored > 0 && ctx.Err() == nil {
				return &UnfinishedError{Reasons: []string{phrase.Count(uint64(d.ignored), "line") + " had no usable value"}}
			}
			return nil
		}
	}
}

// reportSource reports the first state of a source, and each change.
func (d *dryRun) reportSource(e event) {
	fails := e.failure != nil
	if failed, known := d.failures[e.source]; known && failed == fails {
		return
	}
	d.failures[e.source] = fails
	if fails {
		d.config.Advise(fmt.Sprintf("%s fails: %v\n", e.source, e.failure))
	} else {
		d.config.Advise(fmt.Sprintf("Reading %s. Nothing is stored or sent.\n", e.source))
	}
}

func (d *dryRun) describe(e event) string {
	m := d.meters[e.meter]
	text := m.ID
	if len(e.numbers) > 0 {
		text += fmt.Sprintf(": %s %s", strings.Join(e.numbers, " + "), m.Unit)
	}
	terms, registered := d.terms[m.ID]
	var register uint64
	if e.problem == nil && registered {
		register, e.problem = m.register(sumOf(exact(e.numbers)), terms)
	}
	switch {
	case e.problem != nil:
		d.ignored++
		return fmt.Sprintf("%s: ignored: %s", cmp.Or(text, e.source.String()), e.problem.Detail)
	case registered:
		return text + ", " + m.compared(sample{Register: register, MeasuredAt: e.at.UnixMilli()}, terms)
	}
	return text
}

// compared describes a value beside the cluster's newest register.
func (m Meter) compared(value sample, terms api.Meter) string {
	mark := narrow.MarkOf(terms)
	if mark == nil {
		return "would be the baseline of " + quantity(value.Register, terms)
	}
	if value.Register < mark.Register && m.Restarts {
		return fmt.Sprintf("below the cluster's %s: it would continue that with an offset", quantity(mark.Register, terms))
	}
	if value.Register < mark.Register {
		return fmt.Sprintf("below the cluster's %s: it would be held", quantity(mark.Register, terms))
	}
	text := fmt.Sprintf("%s since %s", quantity(value.Register-mark.Register, terms), words.Time(mark.MeasuredAt))
	if t := (track{terms: terms}); t.isJump(*mark, value) {
		text += ", which is above the meter's capacity: check the unit and the field"
	}
	return text
}
