package bench

import (
	"crypto"
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/oracle"
)

// Config describes a measurement.
type Config struct {
	// Program is the tallyvault binary that runs the nodes.
	Program string
	// Dir is the directory for the new cluster. It must be empty or absent, and on a
	// disk.
	Dir string
	// Nodes is the size of the committee.
	Nodes int
	// Batch is the number of readings in one request; 1 sends them singly.
	Batch int
	// PerSignature is the number of readings under one signature; 0 means 1.
	PerSignature int
	// Clients is the number of concurrent requests; 0 means DefaultClients.
	Clients int
	// Meters is the number of meters that send readings in each phase.
	Meters int
	// For is the time for which each phase sends readings.
	For time.Duration

	// SettleEvery, if set, is the time whose readings of a meter are settled together, as
	// markets in mode batch do. Otherwise each reading is settled by itself.
	SettleEvery time.Duration
	// Agreements activates the newest rules, and puts all meters under an agreement with a ceiling.
	Agreements bool

	// Target lists API URLs of a running cluster. If set, the bench founds none of its
	// own.
	Target []string
	// Genesis is the target's, and Admins are as many of its admins' keys as the
	// threshold requires. They register the bench's provider, payer and meters.
	Genesis *genesis.Signed
	Admins  []crypto.Signer
	// Market is the target's market for the readings.
	Market string

	// Profiles, if set, is a directory for processor profiles of the bench's own nodes
	// and of this process, at the beginning of each phase.
	Profiles string

	// VsEtcd, if set, stores the bytes of the first phase in an etcd cluster, in turns
	// with it.
	VsEtcd Putter
	// Pending, if set, extends the first phase until so many readings are open, however
	// long it takes, to measure their memory.
	Pending int
	// Leaves, if set, continues to settle readings after the second phase until the
	// journal has so many leaves. Then everything is closed and released, and the first
	// phase is measured again.
	Leaves int
	// Hold keeps the readings of the first phase open and everything settled in its
	// dispute window, so that the state grows with the journal.
	Hold bool

	// Failovers, if set, replaces the phases: the leader is killed so many times.
	Failovers int
	// Life replaces the phases by the measurements of a committee that lives for years. Leaves is then the length of
	// the shorter journal, and For the time at the real pace.
	Life bool
	// Fleet replaces the phases by the measurements of [FleetRun]. Clients is then the number of gateways, SettleEvery
	// the market's batch interval, and For the time for which the last part outlasts it.
	Fleet bool
	// Daily gives the fleet the past that production keeps, in the state and in the agents' logs. SettleEvery is then the
	// time from the start of the nodes to the next daily settlements.
	Daily bool

	// Link, if set, is the shape of the link between each two nodes. Unless Failovers is set, the measurements of
	// [Distance] replace the phases, and For is the time of each block of writes.
	Link slowlink.Shape
	// FarEtcd, if set, takes turns with those measurements.
	FarEtcd *FarEtcd

	Version  string
	Progress Progress
}

// Progress receives the steps and the running figures.
type Progress interface {
	// Printf prints a line that stays.
	Printf(format string, args ...any)
	// Show replaces the line of figures.
	Show(line string)
}

// Limits of a run.
const (
	MaxNodes   = 7
	MaxBatch   = 1024
	MaxClients = 1024
	// MaxMeters leaves room for the meters of all phases in one cluster. Only a fleet can have more.
	MaxMeters = oracle.MaxMeters / 4
	MaxFor    = time.Hour
	MaxLeaves = 100_000_000
	// MaxFailovers bounds the readings that are signed in advance.
	MaxFailovers = 1_000
)

// DefaultClients returns a number of clients that keeps a leader busy without a long
// queue.
func DefaultClients(batch int) int {
	if batch == 1 {
		return 256
	}
	return 16
}

// Validate sets the defaults, and returns an error for values that Run refuses.
func (c *Config) Validate() error {
	if err := c.validateLink(); err != nil {
		return err
	}
	if c.Clients == 0 {
		c.Clients = DefaultClients(c.Batch)
	}
	c.PerSignature = max(c.PerSignature, 1)
	target := len(c.Target) > 0
	switch {
	case c.Nodes != 3 && c.Nodes != 5 && c.Nodes != MaxNodes:
		return fmt.Errorf("%d nodes: must be 3, 5 or 7", c.Nodes)
	case c.Batch < 1 || c.Batch > MaxBatch:
		return fmt.Errorf("batches of %d: must be 1 to %d", c.Batch, MaxBatch)
	case c.PerSignature > min(c.Batch, fsm.MaxReadings):
		return fmt.Errorf("%d readings for each signature: must be 1 to %d, and not more than a request has", c.PerSignature, fsm.MaxReadings)
	case c.Clients < 1 || c.Clients > MaxClients:
		return fmt.Errorf("%d clients: must be 1 to %d", c.Clients, MaxClients)
	case c.Meters < 1 || c.Meters > oracle.MaxMeters || c.Meters > MaxMeters && !c.Fleet:
		return fmt.Errorf("%d meters: must be 1 to %d, or with --fleet to %d", c.Meters, MaxMeters, oracle.MaxMeters)
	case c.For <= 0 || c.For > MaxFor:
		return fmt.Errorf("a duration of %v: must be above 0 and at most %v", c.For, MaxFor)
	case c.Pending < 0 || c.Pending > oracle.MaxLiveReadings:
		return fmt.Errorf("%d pending readings: must be at most %d", c.Pending, oracle.MaxLiveReadings)
	case c.Leaves < 0 || c.Leaves > MaxLeaves:
		return fmt.Errorf("%d leaves: must be at least 0 and at most %d", c.Leaves, MaxLeaves)
	case c.Failovers < 0 || c.Failovers > MaxFailovers:
		return fmt.Errorf("%d failovers: must be at most %d", c.Failovers, MaxFailovers)
	case c.Life && (target || c.Hold || c.Pending+c.Failovers > 0 || c.SettleEvery > 0):
		return errors.New("the life of a committee has its own clusters and markets: it takes no target, pending readings, holding, failovers or time to settle")
	case c.Daily && (!c.Fleet || c.SettleEvery >= realInterval):
		return fmt.Errorf("--daily requires --fleet, and a --settle-every below %v", realInterval)
	case c.Hold && c.Leaves == 0:
		return errors.New("holding settlements requires a number of leaves for the journal")
	case c.SettleEvery != 0 && (c.SettleEvery < time.Second || c.SettleEvery > MaxFor):
		return fmt.Errorf("settling every %v: must be %v to %v", c.SettleEvery, time.Second, MaxFor)
	case c.SettleEvery > 0 && c.Leaves > 0:
		return errors.New("to lengthen the journal, each reading must be settled separately")
	case target && (c.Pending > 0 || c.Leaves > 0 || c.Failovers > 0 || c.Agreements):
		return errors.New("pending readings, leaves, failovers and agreements are not for a running cluster")
	case target && c.Genesis == nil:
		return errors.New("a running cluster requires its genesis")
	case target && len(c.Admins) == 0:
		return errors.New("a running cluster requires the keys of its admins")
	case target && c.Market == "":
		return errors.New("a running cluster requires the id of a market")
	case !target && c.Dir == "":
		return errors.New("no directory was given")
	}
	// A meter's readings must arrive in order, so each meter belongs to one client.
	c.Clients = min(c.Clients, c.Meters)
	return nil
}
