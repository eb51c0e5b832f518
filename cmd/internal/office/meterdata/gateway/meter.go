package gateway

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/device"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Meter describes where the values of a registered meter come from.
type Meter struct {
	ID       string
	Endpoint device.Endpoint
	Topic    string
	Fields   []string // their sum is the value; see [device.Value] and [DistinctFields]
	Unit     string   // of the device's values
	Restarts bool     // the device loses its total
}

// Check checks a description without the cluster.
func (m Meter) Check() error {
	if !oracle.ValidID(m.ID) {
		return fmt.Errorf("%.80q is not the ID of a meter: tallyvault meter list shows the registered ones", m.ID)
	}
	kind, err := m.Endpoint.Kind()
	switch {
	case err != nil:
		return err
	case m.Unit == "":
		return errors.New("the unit of the device's counter is missing: pass --unit, such as kWh or Wh")
	case kind == device.MQTT && m.Topic == "":
		return errors.New("a broker needs a topic: pass --topic")
	case kind == device.HTTP && m.Topic != "":
		return errors.New("a URL has no topic: omit it")
	case strings.ContainsAny(m.Topic, "+#"):
		return fmt.Errorf("the topic %q has a wildcard, so it could mix the counters of several devices: pass the whole topic", m.Topic)
	}
	return nil
}

// CheckDistinct refuses a meter that is listed twice, and two meters that would be paid for the same counter.
func CheckDistinct(meters []Meter) error {
	listed := map[string]bool{}
	counters := map[[3]string]string{}
	for _, m := range meters {
		if listed[m.ID] {
			return fmt.Errorf("meter %s is listed twice: keep one row", m.ID)
		}
		listed[m.ID] = true
		for _, field := range m.paths() {
			counter := [3]string{strings.TrimSuffix(m.Endpoint.Address, "/"), m.Topic, strings.Join(device.PathOf(field), "/")}
			if other, taken := counters[counter]; taken {
				return fmt.Errorf("the meters %s and %s have the same source, topic and field, so one counter would be paid twice", other, m.ID)
			}
			counters[counter] = m.ID
		}
	}
	return nil
}

// checkTerms checks a description against the meter's registration.
func (m Meter) checkTerms(terms api.Meter, market string) error {
	if terms.Market != market {
		return fmt.Errorf("meter %s belongs to market %s: use tallyvault %s gateway", m.ID, terms.Market, phrase.Quote(terms.Market))
	}
	if _, fits := unitSize(m.Unit, terms.Unit); !fits {
		return fmt.Errorf("meter %s counts %s, not %q: state the unit of the device's total, which may differ only in its prefix: k, M (a capital), G or none; Wmin is a sixtieth of a Wh",
			m.ID, unit.Name(terms.Unit), m.Unit)
	}
	return nil
}

// retirement returns a warning if a meter takes no readings any more, and otherwise "".
func retirement(terms api.Meter, now time.Time) string {
	if terms.Until == 0 || terms.Until > now.UnixMilli() {
		return ""
	}
	return fmt.Sprintf("warning: meter %s is retired since %s, so its readings are refused. If it was moved, pass its successor.\n", terms.Meter, words.Time(terms.Until))
}

func idsOf(meters []Meter) []string {
	ids := make([]string, len(meters))
	for i, m := range meters {
		ids[i] = m.ID
	}
	return ids
}

// registrations has the terms of meters as one key reads them.
type registrations struct {
	reader string // the owner of the key
	terms  map[string]api.Meter
}

func readRegistrations(ctx context.Context, node *client.Client, meters []Meter) (registrations, error) {
	reader, err := client.Read(ctx, node, api.GetReader, nil)
	if err != nil {
		return registrations{}, fmt.Errorf("reading the owner of the key: %w", err)
	}
	terms, err := narrow.Meters(ctx, node, idsOf(meters))
	return registrations{reader: reader.Principal, terms: terms}, err
}

// check returns an error unless the key may submit the values of a meter.
func (r registrations) check(m Meter, market string) error {
	terms, known := r.terms[m.ID]
	if !known {
		return fmt.Errorf("%s has no meter %s: tallyvault meter list shows the registered ones, and the admins add one with tallyvault meter register", r.reader, m.ID)
	}
	if terms.Provider != r.reader {
		return fmt.Errorf("meter %s belongs to the provider %s, but the key to %s: pass a key of %[2]s as --key", m.ID, terms.Provider, r.reader)
	}
	return m.checkTerms(terms, market)
}
