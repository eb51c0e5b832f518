//go:build system

package transport_test

import (
	"net/http"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/cluster/ratelimit"
)

// TestSystemThreeNodes runs one story of a cluster through its API. The parts build on each
// other and run in order.
func TestSystemThreeNodes(t *testing.T) {
	clock := &stoppableClock{}
	c := &threeNodes{rates: ratelimit.Table{{Method: "withdraw", PerMinute: 1, Burst: 1}}, clock: clock.now, longest: true}
	c.found(t, nil)
	if err := metrics.InstallProcess(c.Nodes[0].Registry); err != nil {
		t.Fatal(err)
	}
	if err := metrics.InstallLog(c.Nodes[0].Registry, func() uint64 { return 0 }); err != nil {
		t.Fatal(err)
	}
	c.World()
	s := &story{threeNodes: c, web: insecure(t), figures: figures{registry: c.Nodes[0].Registry}}
	_, document := s.do(t, http.MethodGet, c.Nodes[0].URL+"/openapi.json", "", nil)
	s.answers = answersOf(t, document)
	t.Run("any node takes a reading", s.anyNode)
	t.Run("pages of signed readings", s.signedPages)
	t.Run("resending changes nothing", s.resend)
	t.Run("refusals", s.refusals)
	t.Run("commands without authorization", s.unauthorized)
	t.Run("batch", s.batch)
	t.Run("attestation and settlement", s.settle)
	t.Run("steady figures", s.steadyFigures)
	t.Run("treasury", func(t *testing.T) { s.treasury(t, clock) })
	t.Run("approvals", s.approvals)
	t.Run("trial", s.trialByRole)
	t.Run("lists", s.lists)
	t.Run("changes of a market", s.marketChanges)
	t.Run("records of providers and oracles", s.records)
	t.Run("evidence", s.evidence)
	t.Run("journal", s.journal)
	t.Run("who may read", s.access)
	t.Run("freshness", s.freshness)
	t.Run("long-poll", s.longPoll)
	t.Run("status", s.status)
	t.Run("events", s.events)
	t.Run("who may hear events", s.eventAccess)
	t.Run("disputes", s.disputes)
	t.Run("pages", s.pages)
	t.Run("rules 2", s.rules2)
	t.Run("lines of the bank", s.bankLines)
	t.Run("metrics", s.metrics)
	t.Run("troubles", s.troubles)
	t.Run("log", s.commandLog)
	t.Run("page of metrics", s.metricsPage)
	t.Run("documents", s.documents)
	t.Run("what is documented", s.documented)
	t.Run("the seed stays secret", s.seedStaysSecret)
	t.Run("promised metrics", s.promisedMetrics)
}
