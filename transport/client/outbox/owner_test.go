package outbox

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A gateway gets a new key while a command of the old one has no known outcome.
func TestANewKeyTakesOver(t *testing.T) {
	for name, test := range map[string]struct {
		lost    string // the step that fails until the rotation
		overlap uint64
		signed  int
	}{
		"the old command was accepted":        {"answer", 0, 1},
		"it arrives within the overlap":       {"request", 10_000, 1},
		"it arrives when the old key is over": {"request", 0, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommittee(t, 1)
				config := configFor(t, c)
				p := &process{life: &life{t: t, c: c, stored: map[string]Measurement{}}, ended: make(chan error, 1)}
				store := func(minute, seconds int) {
					if err := p.box.Store(measurement(0, minute)); err != nil {
						t.Fatal(err)
					}
					p.runFor(seconds, func(int) {})
				}
				p.start(config)
				store(0, 5)
				p.end()

				working := config.Cluster
				config.Cluster = &link{committee: c, onStep: func(step string) error {
					if step == test.lost || step == "event" {
						return errors.New("lost")
					}
					return nil
				}}
				p.start(config)
				store(1, 5)
				if status := p.status(measurement(0, 1)); status.Stage != Sent {
					t.Fatalf("before the rotation: %+v", status)
				}
				p.end()

				e, err := c.signer("sunny").Rotation("sunny", genesis.RoleProvider, keyOf("sunny 2"), test.overlap, "0", 1, time.Now(), time.Hour)
				if err != nil || c.submit(e).Err != nil {
					t.Fatal(err, c.submit(e).Err)
				}
				config.Cluster, config.Signer = working, c.signer("sunny 2")
				p.start(config)
				defer p.end()
				store(2, 120)
				for minute, signed := range []int{1, test.signed, 1} {
					if status := p.status(measurement(0, minute)); !status.Done() || status.Stage == Refused || status.Signed != signed {
						t.Errorf("measurement %d: %+v", minute, status)
					}
				}
				if len(c.accepted) != 3 || len(c.credited) != 3 || c.refused > 0 {
					t.Errorf("accepted %v, credited %v, %d refused", c.accepted, c.credited, c.refused)
				}
			})
		})
	}
}
