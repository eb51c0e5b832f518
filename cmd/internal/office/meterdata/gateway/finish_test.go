package gateway

import (
	"context"
	"iter"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

// refusingCluster refuses all readings for good, and has no events.
type refusingCluster struct {
	*client.Client
	following, stopped chan struct{} // closed when the outbox begins to follow the events, and when it stops
}

func (c *refusingCluster) FinalSize(context.Context) (uint64, error) { return 1, nil }

func (c *refusingCluster) LastNonce(context.Context, envelope.KeyID, string) (nonce, entry uint64, err error) {
	return 0, 0, nil
}

func (c *refusingCluster) SubmitBatch(_ context.Context, commands []envelope.Envelope) (results []client.Result) {
	<-c.following
	for range commands {
		results = append(results, client.Result{Outcome: client.Outcome{ID: "refused", Code: string(fsm.SettlementConflict)}})
	}
	return results
}

func (c *refusingCluster) Follow(ctx context.Context, _ client.EventFilter, _ uint64) iter.Seq2[client.Event, error] {
	return func(func(client.Event, error) bool) {
		close(c.following)
		<-ctx.Done()
		close(c.stopped)
	}
}

// The outbox stores a refusal before it reports it. Here the report comes as late as it can.
func TestLateReportOfARefusalFailsTheRun(t *testing.T) {
	config := withSavedRoof(t)
	config.Stdin = strings.NewReader("5010\n")
	g, err := Open(t.Context(), config)
	must(t, err)
	defer g.Close()
	must(t, g.box.Close())
	cluster := &refusingCluster{Client: config.Client, following: make(chan struct{}), stopped: make(chan struct{})}
	g.box, err = outbox.Open(outbox.Config{
		Path: config.Outbox, Cluster: cluster, Signer: config.Signer, Provider: "sunny", Logger: config.Logger,
		OnChange: func(s outbox.Status) {
			if s.Stage == outbox.Refused {
				<-cluster.stopped
			}
			g.reportStage(s)
		},
	})
	must(t, err)
	if err := g.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "not all readings may count") {
		t.Errorf("the run ended with %v", err)
	}
}
