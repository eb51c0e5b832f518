//go:build system

package transport_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/agent"
	"github.com/tallyvault/tallyvault/transport/api"
)

// attest runs three agents until the test ends.
func (s *story) attest(t *testing.T) {
	step := api.Uint64(1_000_000)
	policy := agent.Policy{
		References: map[string]agent.Source{"unused": {File: filepath.Join(t.TempDir(), "absent.csv")}},
		Rules:      []agent.Rule{{Market: energy, Meter: "*", MaxRegisterStep: &step}},
	}
	ctx, stop := context.WithCancel(s.Context())
	ended, registries := make(chan error, 3), []*prometheus.Registry{}
	for i, oracle := range []string{"oracle-a", "oracle-b", "oracle-c"} {
		registries = append(registries, prometheus.NewRegistry())
		a, err := agent.New(agent.Config{Client: s.Client(oracle, i), Key: s.Key(oracle), Cluster: s.Genesis.Cluster, Policy: policy, Registry: registries[i]})
		if err != nil {
			t.Fatal(err)
		}
		go func() { ended <- a.Run(ctx) }()
	}
	t.Cleanup(func() {
		stop()
		for range 3 {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
		// Two votes settle a reading, so one agent may have seen none, and lack its metrics.
		s.agent = slices.MaxFunc(registries, func(a, b *prometheus.Registry) int { return len(gather(t, a)) - len(gather(t, b)) })
	})
}

// settle lets three agents vote until all readings of the story are closed.
func (s *story) settle(t *testing.T) {
	s.attest(t)
	// Four readings were accepted: one baseline, three settlements.
	for number, want := range map[int]string{1: "baseline", 2: "settled", 3: "settled", 4: "settled"} {
		s.Until(fmt.Sprintf("reading %d being %s", number, want), func() bool {
			var one api.OneReading
			s.get(t, fmt.Sprintf("/v1/readings/%s/%d", energy, number), nil, &one)
			if one.Receipt != nil && (one.Status != want || one.Meter != meterA || one.Register == nil) {
				t.Fatalf("reading %d: %+v", number, one)
			}
			return one.Receipt != nil && one.Receipt.Final
		})
	}
	var one api.OneSettlement
	s.get(t, "/v1/settlements/"+energy+"/1", nil, &one)
	var readings api.Readings
	s.get(t, "/v1/settlements/"+energy+"/1/readings", nil, &readings)
	if len(readings.Readings) != 1 || len(readings.Commands) != 1 || readings.Readings[0].Status != "settled" {
		t.Errorf("readings of the settlement: %+v", readings)
	}
	if one.Provider != "sunny" || one.Payer != "city" || *one.Delta != 100 || one.FirstReading != 2 || len(one.Receipts) == 0 {
		t.Errorf("settlement %+v", one)
	}
	s.Until("the release of the first settlement", func() bool {
		s.get(t, "/v1/settlements/"+energy+"/1", nil, &one)
		return one.Status == "released"
	})
	if len(one.Receipts) < 2 || one.Net == "" {
		t.Errorf("settlement %+v", one)
	}
	// Released money is available, and the position still adds up.
	var e api.Explanation
	s.get(t, "/v1/explain/settlement/"+energy+"/1", nil, &e)
	if e.Status != "released" || !strings.Contains(e.Sentence, "is released: the net amount is available to sunny") {
		t.Errorf("explained: %+v", e)
	}
	var position api.Position
	s.get(t, "/v1/providers/sunny/position", nil, &position)
	addsUp(t, position)
	if position.Totals.Available == "0" || position.Totals.Released != position.Totals.Available {
		t.Errorf("position %+v", position)
	}
	s.statements(t, position)
}

func (s *story) lists(t *testing.T) {
	var markets api.Markets
	s.get(t, "/v1/markets", nil, &markets)
	if len(markets.Markets) != 1 || markets.Markets[0].Market != energy || markets.Markets[0].LastReading < 4 {
		t.Errorf("markets %+v", markets)
	}
	var providers api.Providers
	s.get(t, "/v1/providers", nil, &providers)
	if len(providers.Providers) != 2 || !providers.Providers[0].Active {
		t.Errorf("providers %+v", providers)
	}
	var meters api.Meters
	s.get(t, "/v1/meters", url.Values{"provider": {"sunny"}}, &meters)
	if len(meters.Meters) != 1 || meters.Meters[0].Base == nil || meters.Meters[0].Base.Register != 1300 {
		t.Errorf("meters %+v", meters)
	}
	var one api.Meters
	s.get(t, "/v1/meters", url.Values{"meter": {meterB}}, &one)
	if len(one.Meters) != 1 || one.Meters[0].Base != nil {
		t.Errorf("meters %+v", one)
	}
	// The details and counts are those of all pages, and the filters apply before the limit.
	var city api.Meters
	s.get(t, "/v1/meters", url.Values{"payer": {"city"}, "details": {"true"}, "limit": {"1"}}, &city)
	if len(city.Meters) != 1 || city.Next != meterA || city.Counts == nil || city.Counts.Meters != 2 || city.Meters[0].Closed == nil || city.Meters[0].Closed.Register == nil || city.Meters[0].Unit != "kWh" {
		t.Errorf("meters of city %+v", city)
	}
	var last api.Meters
	s.get(t, "/v1/meters", url.Values{"after": {min(meterA, meterB)}, "details": {"true"}}, &last)
	if len(last.Meters) != 1 || last.Meters[0].Meter != max(meterA, meterB) || last.Counts.Meters != 2 {
		t.Errorf("the second meter %+v", last)
	}
	var names api.Names
	s.get(t, "/v1/names", url.Values{"text": {"SUNN"}}, &names)
	if len(names.Names) != 1 || names.Names[0].Object != "provider/sunny" || names.More {
		t.Errorf("names %+v", names)
	}
	var payers api.Payers
	s.get(t, "/v1/payers", url.Values{"soonest": {"true"}, "limit": {"1"}}, &payers)
	if payers.Count != 1 || len(payers.Payers) != 1 || payers.Next != "" {
		t.Errorf("payers %+v", payers)
	}
	var rejected api.RejectedReadings
	s.get(t, "/v1/readings/rejected", url.Values{"meter": {meterA}}, &rejected)
	if len(rejected.Readings) != 0 {
		t.Errorf("rejected readings %+v", rejected)
	}
	var lanes api.Lanes
	s.get(t, "/v1/lanes", url.Values{"key": {s.Signer("sunny").KeyID().String()}}, &lanes)
	if len(lanes.Lanes) != 2 || lanes.Lanes[0].Lane != "1" || lanes.Lanes[1].LastNonce != api.Uint64(s.nonce) {
		t.Errorf("lanes %+v", lanes)
	}
	// Reading page by page gives the same list as reading everything at once.
	var all, paged api.Keys
	s.get(t, "/v1/keys", url.Values{"limit": {"1000"}}, &all)
	after := ""
	for {
		var page api.Keys
		s.get(t, "/v1/keys", url.Values{"limit": {"3"}, "after": {after}}, &page)
		if len(page.Keys) > 3 {
			t.Fatalf("%d keys on a page of 3", len(page.Keys))
		}
		paged.Keys = append(paged.Keys, page.Keys...)
		if after = page.Next; after == "" {
			break
		}
	}
	if fmt.Sprint(all.Keys) != fmt.Sprint(paged.Keys) || len(all.Keys) != 10 || all.Next != "" {
		t.Errorf("at once %+v, page by page %+v", all.Keys, paged.Keys)
	}
	var accounts api.Accounts
	s.get(t, "/v1/accounts", nil, &accounts)
	if len(accounts.Accounts) < 2 || accounts.Accounts[1].Account != "external/BLOCK" || accounts.Accounts[1].Balance[0] != '-' || !accounts.Accounts[1].External {
		t.Errorf("accounts %+v", accounts)
	}
}

// evidence: every receipt's proof verifies offline with the policy of the genesis.
func (s *story) evidence(t *testing.T) {
	text, err := s.Client("").Policy(s.Context())
	if err != nil {
		t.Fatal(err)
	}
	trust, err := proof.ParsePolicy(text)
	if err != nil {
		t.Fatal(err)
	}
	policy, _ := trust.Committee()
	var chain api.PolicyChain
	s.get(t, "/v1/policy", nil, &chain)
	file, err := s.Client("").Genesis(s.Context())
	if err != nil {
		t.Fatal(err)
	}
	served, err := genesis.Parse(file)
	if err != nil || served.Hash != s.Genesis.Hash || served.CheckSigned() != nil {
		t.Fatalf("genesis as served: %v", err)
	}
	if chain.Policy != string(text) || chain.Hash != fmt.Sprintf("%x", s.Genesis.Hash) || len(chain.Changes) != 0 {
		t.Errorf("policy chain %+v", chain)
	}
	for number := 1; number <= 4; number++ {
		var one api.OneReading
		s.get(t, fmt.Sprintf("/v1/readings/%s/%d", energy, number), nil, &one)
		leaf := uint64(one.Receipt.Leaf)
		for i := range s.Nodes {
			got, err := s.Client("sunny", i).Receipt(s.Context(), leaf)
			if err != nil {
				t.Fatal(err)
			}
			verified, err := proof.VerifyProof(policy, got)
			if err != nil || verified.Index != leaf || len(verified.Cosigners) < 2 || !bytes.Equal(verified.Leaf, one.Receipt.Body) {
				t.Errorf("node %d, leaf %d: %+v, %v", i, leaf, verified, err)
			}
		}
		var described api.OneReceipt
		s.get(t, fmt.Sprintf("/v1/receipts/%d", leaf), nil, &described)
		if described.Kind != one.Receipt.Kind || !described.Final || described.Proof == "" {
			t.Errorf("receipt %+v", described)
		}
	}
	// Proofs exist for commands as well as for receipts. Reading a command requires a token.
	path := fmt.Sprintf("%s/v1/receipts/%d.tlog-proof", s.Nodes[0].URL, s.first.Leaf)
	if response, _ := s.do(t, "GET", path, "", nil); response.StatusCode != 404 {
		t.Errorf("a command was shown to a stranger: %d", response.StatusCode)
	}
	response, text := s.do(t, "GET", path, s.token(t, "sunny"), nil)
	verified, err := proof.VerifyProof(policy, text)
	if response.StatusCode != 200 || err != nil || verified.Leaf[0] != fsm.LeafCommand {
		t.Errorf("%d, %v", response.StatusCode, err)
	}
	if response, text := s.do(t, "GET", s.Nodes[0].URL+"/v1/receipts/99999999", "", nil); response.StatusCode != 404 {
		t.Errorf("a leaf nobody has: %d %s", response.StatusCode, text)
	}
}

// journal: the served leaves and hashes lead to the root that the committee cosigned.
func (s *story) journal(t *testing.T) {
	note, err := s.Client("").Checkpoint(s.Context())
	if err != nil {
		t.Fatal(err)
	}
	checkpoint, cosigners, err := proof.VerifyCheckpoint(s.Genesis.Policy(), note)
	if err != nil || len(cosigners) < 2 {
		t.Fatalf("checkpoint: %v, %v", cosigners, err)
	}
	token := s.token(t, "ada")
	var hashes []tlog.Hash
	var level0 []byte
	for n := uint64(0); n*256 < checkpoint.Size; n++ {
		width := min(256, checkpoint.Size-n*256)
		name := fmt.Sprintf("%03d", n)
		if width < 256 {
			name += fmt.Sprintf(".p/%d", width)
		}
		response, bundle := s.do(t, "GET", s.Nodes[1].URL+"/tile/entries/"+name, token, nil)
		if response.StatusCode != 200 {
			t.Fatalf("entries %s: %d %s", name, response.StatusCode, bundle)
		}
		for len(bundle) > 0 {
			length := binary.BigEndian.Uint16(bundle)
			hashes = append(hashes, tlog.RecordHash(bundle[2:2+length]))
			bundle = bundle[2+length:]
		}
		response, tile := s.do(t, "GET", s.Nodes[2].URL+"/tile/0/"+name, "", nil)
		if response.StatusCode != 200 {
			t.Fatalf("tile %s: %d", name, response.StatusCode)
		}
		level0 = append(level0, tile...)
	}
	if uint64(len(hashes)) != checkpoint.Size || proof.RootOf(hashes) != checkpoint.Root {
		t.Errorf("%d leaves do not lead to the root", len(hashes))
	}
	for i, h := range hashes {
		if !bytes.Equal(level0[i*32:i*32+32], h[:]) {
			t.Fatalf("hash %d of the tiles differs", i)
		}
	}
	if response, _ := s.do(t, "GET", s.Nodes[0].URL+"/tile/0/x001/000", "", nil); response.StatusCode != 404 {
		t.Errorf("a tile beyond the tree: %d", response.StatusCode)
	}
	if response, _ := s.do(t, "GET", s.Nodes[0].URL+"/tile/entries/000.p/1", "", nil); response.StatusCode != 401 {
		t.Errorf("entries without a token: %d", response.StatusCode)
	}
	s.backup(t, hashes)
}

// backup reads the journal as a backup does, and reports it.
func (s *story) backup(t *testing.T, hashes []tlog.Hash) {
	j, err := s.Client("ada").Journal(s.Context(), patience)
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{0, 1, len(hashes) / 2, len(hashes)} {
		if root, err := j.Root(uint64(size)); err != nil || root != proof.RootOf(hashes[:size]) {
			t.Errorf("the root of %d leaves is %s, %v", size, root, err)
		}
	}
	if response, text := s.do(t, "POST", s.Nodes[0].URL+"/v1/backups", s.token(t, "sunny"), nil); response.StatusCode != 403 {
		t.Errorf("a provider reports a backup: %d %s", response.StatusCode, text)
	}
	if response, text := s.do(t, "POST", s.Nodes[0].URL+"/v1/backups", s.token(t, "ada"), nil); response.StatusCode != 200 {
		t.Errorf("an auditor reports a backup: %d %s", response.StatusCode, text)
	}
	if at := s.Nodes[0].Cluster.Status().BackupAt; time.Since(time.UnixMilli(at)) > time.Minute {
		t.Errorf("the last backup was made at %d", at)
	}
}

// access: public routes need no token, and an ended key cannot read.
func (s *story) access(t *testing.T) {
	u := s.Nodes[0].URL
	for _, path := range []string{
		"/v1/nodes", "/v1/policy", "/v1/genesis", "/checkpoint", "/v1/checkpoint", "/v1/witnesses", "/openapi.json", "/tile/0/000.p/1",
	} {
		if response, text := s.do(t, "GET", u+path, "", nil); response.StatusCode != 200 {
			t.Errorf("%s: %d %s", path, response.StatusCode, text)
		}
	}
	private := []string{
		"/v1/markets", "/v1/providers", "/v1/meters", "/v1/readings?market=energy", "/v1/readings/energy/1",
		"/v1/settlements?market=energy", "/v1/settlements/energy/1", "/v1/accounts", "/v1/keys",
		"/v1/lanes?key=" + s.Signer("sunny").KeyID().String(), "/v1/status", "/v1/digest", "/tile/entries/000.p/1",
		"/v1/commands/" + s.first.ID,
	}
	ada := s.token(t, "ada")
	for _, path := range private {
		if response, text := s.do(t, "GET", u+path, "", nil); response.StatusCode != 401 {
			t.Errorf("%s without a token: %d %s", path, response.StatusCode, text)
		}
		if response, text := s.do(t, "GET", u+path, ada, nil); response.StatusCode != 200 {
			t.Errorf("%s with a token: %d %s", path, response.StatusCode, text)
		}
	}
	o := s.Threshold(&fsm.RevokePrincipalKey{Key: s.Signer("carol").KeyID()})
	s.Until("carol's key being ended", func() bool {
		response, text := s.do(t, "GET", u+"/v1/markets", s.token(t, "carol"), nil)
		return response.StatusCode == 403 && decode[api.Problem](t, text).Code == "KeyRevoked"
	})
	if o.Entry == 0 {
		t.Errorf("outcome %+v", o)
	}
	old, err := api.SignToken(s.Key("ada"), s.Genesis.ClusterID(), time.Now().Add(-time.Hour), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if response, text := s.do(t, "GET", u+"/v1/markets", old, nil); response.StatusCode != 401 || decode[api.Problem](t, text).Code != "Expired" {
		t.Errorf("an old token: %d %s", response.StatusCode, text)
	}
}

// marketChanges: a planned change and its rollback, page by page.
func (s *story) marketChanges(t *testing.T) {
	row := s.Genesis.Markets[0]
	old := api.Uint64(row.UnitPrice)
	row.UnitPrice += 5
	const far = 1 << 40
	s.Threshold(&fsm.SetMarket{Market: row, ActivationEpoch: far})
	var markets api.Markets
	s.get(t, "/v1/markets", nil, &markets)
	if m := markets.Markets[0]; len(m.Scheduled) != 1 || m.Scheduled[0].ActivationEpoch != far || m.Previous != nil {
		t.Errorf("a change is planned: %+v", m)
	}
	s.Threshold(&fsm.RollbackMarket{Market: energy, ActivationEpoch: far})
	var first, second api.MarketHistory
	var prices api.Prices
	if s.get(t, "/v1/markets/"+energy+"/prices", nil, &prices); prices.Series != nil || len(prices.Steps) > 0 {
		t.Errorf("a market without a series has the prices %+v", prices)
	}
	path := "/v1/markets/" + energy + "/history"
	s.get(t, path, url.Values{"limit": {"1"}}, &first)
	s.get(t, path, url.Values{"after": {first.Next}}, &second)
	if len(first.Changes) != 1 || len(second.Changes) != 1 || second.Next != "" {
		t.Fatalf("%+v, then %+v", first, second)
	}
	set, undone := first.Changes[0], second.Changes[0]
	if set.Command != "set_market" || set.ActivationEpoch != far || set.Before.UnitPrice != old || set.After.UnitPrice != old+5 || len(set.Signers) != 2 || set.Receipt.Leaf == 0 {
		t.Errorf("%+v", set)
	}
	if undone.Command != "rollback_market" || *undone.UndoneEpoch != far || undone.ActivationEpoch != far || undone.Before.UnitPrice != old+5 || undone.After.UnitPrice != old {
		t.Errorf("%+v", undone)
	}
	if _, text := s.do(t, "GET", s.Nodes[0].URL+"/v1/markets/none/history", s.token(t, "sunny"), nil); decode[api.Problem](t, text).Code != "NotFound" {
		t.Errorf("the history of nothing: %s", text)
	}
}

// A follower applies an entry a moment after the response that names its receipts.
func TestSystemEveryNodeWaitsForANewReceipt(t *testing.T) {
	new(threeNodes).inBubble(t, publicRecords, func(t *testing.T, s *story) {
		for i, node := range s.Nodes {
			deposit := &fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1}, Reference: fmt.Sprint("new ", i)}
			e, err := s.Signer("alice").BuildThreshold(deposit, [16]byte{1}, s.now(), time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			if e, err = s.Signer("bob").AddSignature(e); err != nil {
				t.Fatal(err)
			}
			_, text := s.do(t, "POST", node.URL+"/v1/commands", "", e.JSON())
			o := decode[api.Outcome](t, text)
			if len(o.Receipts) == 0 {
				t.Fatalf("node %d: %s", i, text)
			}
			target := fmt.Sprintf("%s/v1/receipts/%d.tlog-proof?wait=final", node.URL, o.Receipts[0])
			if response, text := s.do(t, "GET", target, s.token(t, "ada"), nil); response.StatusCode != 200 {
				t.Errorf("node %d: %s", i, text)
			}
		}
	})
}
