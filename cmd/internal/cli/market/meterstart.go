package market

import (
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

func startFlag() cli.Flag {
	return &cli.StringFlag{Name: "start", Usage: "register that the device showed at --counts-from, with its unit; all above it is paid"}
}

func (l meterList) hasStart() bool {
	return slices.ContainsFunc(l.rows, func(r listedMeter) bool { return r.cells["start"] != "" })
}

// registerWithStart registers meters with set_meters, because register_meters has no start. That
// command also changes known meters, so it needs a node. from is the time of --counts-from.
func (l meterList) registerWithStart(c *cli.Context, node *client.Client, from int64) error {
	s, err := readMeterState(c, node, l, time.UTC)
	if err != nil {
		return err
	}
	err = l.each(func(r listedMeter) error {
		r.cells["market"] = c.String("market")
		m, known := s.meters[r.cells["meter"]]
		repeated := known && couldHaveGiven(c, from, m.CountsFrom)
		if c.IsSet("counts-from") && r.cells["counts from"] == "" && !repeated {
			r.cells["counts from"] = time.UnixMilli(from).UTC().Format(time.RFC3339Nano)
		}
		return s.checkUnchanged(r)
	})
	if err != nil {
		return err
	}
	rows, err := s.changes(c, node, l, c.String("market"))
	if err != nil {
		return err
	}
	return l.sendChanges(c, rows)
}

// checkUnchanged refuses a row that would change a registered meter.
func (s meterState) checkUnchanged(r listedMeter) error {
	m, known := s.meters[r.cells["meter"]]
	if !known {
		return nil
	}
	ch, err := s.terms(r, m)
	if err != nil {
		return err
	}
	if review.IsFixed(m) {
		ch.Start = nil // The cluster no longer shows it, which [meterState.changes] reports.
	}
	if review.WithoutEqual(ch, m) == (fsm.MeterChange{Meter: m.Meter}) {
		return nil
	}
	return fmt.Errorf("meter %s is registered already, with other terms or another start. "+
		"Compare with tallyvault meter show %[1]s; to change it: tallyvault meter set --help", phrase.Quote(m.Meter))
}
