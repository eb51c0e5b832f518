//go:build system

package compat

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// Each gateway has so many meters, whose registers grow by so many Wh in each second.
const metersOfGateway, step = 10, 100

// A gateway is the example program of one language, with meters of its own.
type gateway struct {
	*world
	language, provider, outbox string
	meters                     []string
	process                    *rig.Process
	input                      io.Writer
}

// A load is the three gateways of a release, and two of its agents.
type load struct {
	*world
	gateways []*gateway
	agents   []*rig.Process
	rounds   atomic.Int64 // each meter has had so many measurements
	feeding  sync.Mutex   // held during a round
	end      func()
}

// startLoad registers meters, and gives each a measurement every second until the load ends.
func startLoad(w *world) *load {
	l, sheet := &load{world: w}, "meter,provider,payer,capacity,interval,decimals\n"
	for language, provider := range map[string]string{"go": "gate-go", "python": "gate-py", "node": "gate-js"} {
		g := &gateway{world: w, language: language, provider: provider, outbox: "outboxes/load-" + language}
		for i := range metersOfGateway {
			g.meters = append(g.meters, fmt.Sprint("load-", language, "-", i))
			sheet += g.meters[i] + "," + provider + ",city,10000,1s,3\n"
		}
		l.gateways = append(l.gateways, g)
	}
	write(w.t, w.path("load.csv"), []byte(sheet))
	write(w.t, w.path("load.json"), []byte(`{"rules": [{"market": "energy", "meter": "*", "max_register_step": "1000000"}]}`))
	w.run(w.tv("meter register --market energy --file load.csv"+admins, "--counts-from", "1h ago"))
	for _, oracle := range []string{"olga", "omar"} {
		l.agents = append(l.agents, w.start(w.tv("oracle agent --policy load.json --key keys/"+oracle+".key")))
	}
	for _, g := range l.gateways {
		g.begin()
	}
	var feeder sync.WaitGroup
	stop := make(chan struct{})
	feeder.Go(func() { l.feed(stop) })
	l.end = sync.OnceFunc(func() {
		close(stop)
		feeder.Wait()
	})
	w.t.Cleanup(l.end)
	return l
}

func (g *gateway) begin() {
	flags := []string{"--genesis", "genesis.json", "--key", "keys/" + g.provider + ".key", "--outbox", g.outbox}
	line := g.library(g.language, append([]string{"run", "--every", "1"}, flags...)...)
	if g.language == "go" {
		line = append([]string{g.world.gateway, "--provider", g.provider}, flags...)
	} else {
		// This creates the outbox. The test may look into it, or add to it, before the gateway has opened it.
		g.run(g.library(g.language, "add", "--outbox", g.outbox))
	}
	cmd := g.command(line)
	input, err := cmd.StdinPipe()
	must(g.t, err)
	g.process, g.input = rig.Start(g.t, cmd), input
}

func (l *load) feed(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Second):
		}
		if err := l.round(); err != nil {
			l.t.Error(err)
			return
		}
	}
}

// round gives each meter one measurement.
func (l *load) round() error {
	l.feeding.Lock()
	defer l.feeding.Unlock()
	at := time.Now()
	for _, g := range l.gateways {
		if err := g.measure(l.rounds.Load()*step, at); err != nil {
			return fmt.Errorf("the gateway in %s: %w\n%s", g.language, err, g.process.Output())
		}
	}
	l.rounds.Add(1)
	return nil
}

// between calls a function with a time that lies strictly between two measurements. The second one follows the call.
func (l *load) between(call func(at time.Time)) {
	l.feeding.Lock()
	defer l.feeding.Unlock()
	at := time.Now().Truncate(time.Second).Add(time.Second)
	call(at)
	<-time.After(time.Until(at.Add(time.Second)))
}

// measure gives the gateway one measurement of each meter.
func (g *gateway) measure(register int64, at time.Time) error {
	var text strings.Builder
	for _, meter := range g.meters {
		if g.language == "go" {
			fmt.Fprintf(&text, "%s,%d,%s\n", meter, register, at.UTC().Format(time.RFC3339))
		} else {
			fmt.Fprintf(&text, `{"meter": %q, "register": %d, "measured_at": %d}`+"\n", meter, register, at.Unix()*1000)
		}
	}
	if g.language != "python" {
		_, err := io.WriteString(g.input, text.String())
		return err
	}
	add := g.command(g.library(g.language, "add", "--outbox", g.outbox))
	add.Stdin = strings.NewReader(text.String())
	_, err := output(add)
	return err
}

// A measurement is a register of a meter.
type measurement struct {
	Meter    string
	Register json.Number
}

// stages returns the stage of each measurement, as the gateway knows it.
func (g *gateway) stages() map[measurement]string {
	text, outbox := g.process.Output(), g.outbox
	if g.language == "node" { // a running gateway has locked it
		outbox += ".copy"
		write(g.t, g.path(outbox), read(g.t, g.path(g.outbox)))
	}
	if g.language != "go" {
		text = g.run(g.library(g.language, "show", "--json", "--outbox", outbox))
	}
	stages := map[measurement]string{}
	for _, line := range lines(text) {
		var row struct {
			measurement
			Stage, Fate string
		}
		if json.Unmarshal([]byte(line), &row) == nil { // the gateway in Go also logs
			stages[row.measurement] = cmp.Or(row.Stage, row.Fate)
		}
	}
	return stages
}

// count returns the number of measurements in some stages.
func (g *gateway) count(stages string) (n int64) {
	for _, stage := range g.stages() {
		if strings.Contains(stages, stage) {
			n++
		}
	}
	return n
}

// awaitCount waits until a gateway has at least so many measurements in some stages.
func (g *gateway) awaitCount(least int64, stages string) {
	g.t.Helper()
	rig.Await(g.t, fmt.Sprintf("%d measurements of the gateway in %s being %s", least, g.language, stages), func() error {
		if n := g.count(stages); n < least {
			text := g.process.Output()
			return fmt.Errorf("there are %d; its last words:\n%s", n, text[max(len(text)-2_000, 0):])
		}
		return nil
	})
}

// awaitProgress waits until all gateways know the result of a measurement from now on, and of all earlier ones.
func (l *load) awaitProgress() {
	l.t.Helper()
	rounds := l.rounds.Load() + 1
	for _, g := range l.gateways {
		g.awaitCount(rounds*metersOfGateway, "baseline closed settled paid released refused rejected")
	}
}

// finish ends the load once all measurements are paid or refused.
func (l *load) finish() {
	l.t.Helper()
	l.end()
	for _, g := range l.gateways {
		g.awaitCount(l.rounds.Load()*metersOfGateway, "baseline closed paid released refused rejected")
		g.process.MustRun(l.t)
		g.process.Kill() // an outbox needs no orderly end
	}
	rig.Stop(l.t, l.agents...)
}
