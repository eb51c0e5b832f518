//go:build system

package transport_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// try tries new commands as alice, on all nodes.
func (c *threeNodes) try(payloads ...any) []client.Tried {
	c.t.Helper()
	var commands []envelope.Envelope
	for _, payload := range payloads {
		commands = append(commands, c.signedBy(payload, time.Hour, "alice"))
	}
	tried, err := c.Client("alice").Try(c.Context(), commands)
	if err != nil || len(tried) != len(payloads) {
		c.t.Fatalf("%d results of %d commands: %v", len(tried), len(payloads), err)
	}
	return tried
}

// trialBody returns a request that has the same command n times.
func trialBody(t *testing.T, e envelope.Envelope, n int) []byte {
	t.Helper()
	one := []api.UnsignedCommand{{PayloadType: e.PayloadType, Payload: e.Payload}}
	body, err := json.Marshal(api.TrialRequest{Commands: slices.Repeat(one, n)})
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func TestSystemTrial(t *testing.T) {
	c := startWith(t, nil, func(g *genesis.Genesis) {
		g.PublicRecords = true // even then only admins may try commands
		g.EpochBlocks = 3_600  // no delay ends during the test
	})
	c.World()
	c.raiseRules()
	s := &story{threeNodes: c, web: insecure(t)}
	_, document := s.do(t, http.MethodGet, c.Nodes[0].URL+"/openapi.json", "", nil)
	s.answers = answersOf(t, document)
	t.Run("roles", s.trialByRole)
	t.Run("limits", s.trialLimits)
	t.Run("budget", s.trialBudget)
	t.Run("changes", c.trialChanges)
	t.Run("delay", c.trialBehindDebit)

	c.Stop((c.Leader() + 1) % len(c.Nodes))
	logged := c.Nodes[c.Leader()].Cluster.View().Commands()
	tried := c.try(bankDeposit("bank 2"), bankDeposit("bank 1"))
	if first := tried[0]; first.Now.Refusal != nil || first.Confirmed || first.Now.Result["reference"] != "bank 2" {
		t.Errorf("a new deposit: %+v", first)
	}
	if again := tried[1]; !again.Confirmed || !strings.Contains(again.Now.Refusal.Cause, `"bank 1" is recorded already`) {
		t.Errorf("a second deposit: %+v", again)
	}
	if c.Nodes[c.Leader()].Cluster.View().Commands() != logged {
		t.Error("a trial has logged a command")
	}
	c.Threshold(bankDeposit("bank 2"))
}

func (s *story) trialByRole(t *testing.T) {
	deposit := s.signedBy(bankDeposit("bank 1"), time.Hour, "alice")
	url, body := s.Nodes[0].URL+api.TrialPath, trialBody(t, deposit, 1)
	if response, text := s.do(t, http.MethodPost, url, "", body); response.StatusCode != http.StatusUnauthorized {
		t.Errorf("without a token: %d %s", response.StatusCode, text)
	}
	if response, text := s.do(t, http.MethodPost, url, s.token(t, "alice"), body); response.StatusCode != http.StatusOK {
		t.Errorf("an admin: %d %s", response.StatusCode, text)
	}
	for _, who := range []string{"sunny", "city", "oracle-a", "ada"} {
		response, text := s.do(t, http.MethodPost, url, s.token(t, who), body)
		if response.StatusCode != http.StatusForbidden || decode[api.Problem](t, text).Cause != "Only admins may try commands." {
			t.Errorf("%s: %d %s", who, response.StatusCode, text)
		}
		if _, err := s.Client(who).Try(s.Context(), []envelope.Envelope{deposit}); !errors.Is(err, client.ErrNotAdmin) {
			t.Errorf("the client of %s: %v", who, err)
		}
	}
}

func (s *story) trialLimits(t *testing.T) {
	deposit := s.signedBy(bankDeposit("many"), time.Hour, "alice")
	padded := func(size int) []byte {
		body := trialBody(t, deposit, 1)
		return append(body, strings.Repeat(" ", size-len(body))...)
	}
	for name, test := range map[string]struct {
		body   []byte
		status int
	}{
		"the most commands": {trialBody(t, deposit, api.MaxTrialCommands), http.StatusOK},
		"one command more":  {trialBody(t, deposit, api.MaxTrialCommands+1), http.StatusRequestEntityTooLarge},
		"the most bytes":    {padded(api.MaxTrialBytes), http.StatusOK},
		"one byte more":     {padded(api.MaxTrialBytes + 1), http.StatusRequestEntityTooLarge},
		"no command":        {trialBody(t, deposit, 0), http.StatusBadRequest},
		"no JSON":           {[]byte("deposit"), http.StatusBadRequest},
		"a reading":         {trialBody(t, s.Reading(1, 1, base), 1), http.StatusBadRequest},
	} {
		response, text := s.do(t, http.MethodPost, s.Nodes[0].URL+api.TrialPath, s.token(t, "alice"), test.body)
		if response.StatusCode != test.status {
			t.Errorf("%s: %d %.300s", name, response.StatusCode, text)
		}
	}
	var deposits []any
	for i := range api.MaxTrialCommands + 1 {
		deposits = append(deposits, bankDeposit(fmt.Sprint("statement ", i)))
	}
	for i, one := range s.try(deposits...) {
		if one.Now.Refusal != nil {
			t.Fatalf("deposit %d: %+v", i, one)
		}
	}
}

// trialBudget shows that the work of the rules is charged, besides the bytes.
func (s *story) trialBudget(t *testing.T) {
	server := s.another(t, transport.Config{Limits: transport.Limits{ChecksPerSecond: 0.01, ChecksBurst: 1024}}, nil)
	body := trialBody(t, s.signedBy(&fsm.SetBudget{Amount: fsm.Amount{Lo: 5}, Epochs: 1}, time.Hour, "alice"), 10)
	for _, want := range []int{http.StatusOK, http.StatusTooManyRequests} {
		if response, text := s.do(t, http.MethodPost, server.url+api.TrialPath, s.token(t, "alice"), body); response.StatusCode != want {
			t.Errorf("got %d, want %d: %.300s", response.StatusCode, want, text)
		}
	}
}

func (c *threeNodes) trialBehindDebit(t *testing.T) {
	const iban = "DE02120300000000202051"
	c.Threshold(&fsm.SetAccount{Principal: "city", Address: iban})
	delay := &fsm.SetAdminRules{Threshold: 2, DelayEpochs: 1}
	if tried := c.try(delay)[0]; tried.AfterDelay != nil || len(tried.Changes) != 1 || tried.Changes[0].Before != "none" {
		t.Errorf("a delay: %+v", tried)
	}
	c.Threshold(delay)
	c.Threshold(&fsm.Debit{Account: "payer/city", Amount: fsm.Amount{Lo: 1_000_000_000}, Reference: "taken back", Note: "by the bank"})
	row := func(reference string, amount uint64) fsm.PayoutRow {
		return fsm.PayoutRow{Reference: reference, PaymentTerms: fsm.PaymentTerms{Account: "payer/city", Amount: fsm.Amount{Lo: amount}, Payee: iban}}
	}
	tried := c.try(&fsm.Payout{Payouts: []fsm.PayoutRow{row("wire 1", 9), row("wire 2", 1_000_000_000)}})[0]
	if now := tried.Now; now.Refusal != nil || len(now.Rows) != 1 || now.Rows[0].Position != 1 {
		t.Errorf("now: %+v", now)
	}
	if later := tried.AfterDelay; !tried.Confirmed || later.Refusal.Code != string(fsm.InsufficientFunds) || len(later.Rows) != 2 {
		t.Errorf("after the delay: %+v", later)
	}
}

// trialChanges tries each object twice: a new value is a change, and the same value again is none.
func (c *threeNodes) trialChanges(t *testing.T) {
	rules := c.Genesis.TreasuryRules()
	rules.EpochCap = fsm.Amount{Lo: 70}
	house := genesis.House{House: "board", Members: []genesis.Member{{Principal: "alice", Weight: 3}}}
	agreement := agreementOf("city", "sunny", 500)
	next := agreementOf("city", "sunny", 600)
	next.Version++
	tried := c.try(agreement, next)
	if got := fmt.Sprint(tried[1].Changes); got != "[{the ceiling 500 BLOCK 600 BLOCK}]" {
		t.Errorf("an agreement: %s", got)
	}
	for want, payload := range map[string]any{
		"the limit per epoch none 70 BLOCK":     &fsm.SetTreasury{Treasury: rules},
		"the threshold 2 admins 3 admins":       &fsm.SetAdminRules{Threshold: 3},
		`the account of sunny none "AT61"`:      &fsm.SetAccount{Principal: "sunny", Address: "AT61"},
		`the address of payee/acme none "AT6"`:  &fsm.SetPayee{Payee: "acme", Address: "AT6"},
		"the weight of alice in board none 3":   &fsm.SetHouse{House: house},
		"the weight of oracle-a in energy 10 7": &fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: energy, Oracle: "oracle-a", Weight: 7}},
		"the budget for all none 5 BLOCK in":    &fsm.SetBudget{Amount: fsm.Amount{Lo: 5}, Epochs: 1},
	} {
		tried := c.try(payload, payload)
		if got := fmt.Sprint(tried[0].Changes); len(tried[0].Changes) != 1 || !strings.HasPrefix(got, "[{"+want) || len(tried[1].Changes) > 0 {
			t.Errorf("want %s: got %s, then %v; %v", want, got, tried[1].Changes, tried[0].Now.Refusal)
		}
	}
}
