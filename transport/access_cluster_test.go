//go:build system

package transport_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
)

// nobody sends requests without a token.
const nobody = ""

// voter is a member of a house, and no admin. It is an oracle without weight in any market.
const voter = "oracle-v"

// secrets are texts that identify a household in answers, with those who may read them.
// Payers are known by name to the providers of their meters.
var secrets = map[string][]string{
	"sunny":         {"sunny", "city", "oracle-a"},
	meterA:          {"sunny", "city", "oracle-a"},
	"1111777":       {"sunny", "city", "oracle-a"}, // a register
	"IBAN-OF-SUNNY": {"sunny"},
	"payer/city":    {"sunny", "city", "oracle-a"}, // explanations name the account of a payer who lacks money
	"bank-city":     {"city"},
	"5100200":       {"city"},                             // an amount
	"WIRE-OF-SUNNY": {"sunny"},                            // the reference of a payout
	"windy":         {"windy", "town", "oracle-a", voter}, // a disbursement is for this provider
	meterB:          {"windy", "town", "oracle-a"},
	"2222888":       {"windy", "town", "oracle-a"},
	"IBAN-OF-WINDY": {"windy"},
	"FEE-OF-WINDY":  {"windy"},
	"SEAL-OF-WINDY": {"windy", "town", "oracle-a"}, // why the admins suspended the provider
	"payer/town":    {"windy", "town", "oracle-a"},
	"bank-town":     {"town"},
	"5300400":       {"town"},
	"WIRE-OF-WINDY": {"windy"},
	"2444666":       {"windy", "town", "oracle-a"}, // the register of an open reading
	"inverter":      {voter},                       // the title of the disbursement
	"WHY-PAUSED":    {voter},

	// A statement and its lines are for admins and auditors. The owner of an account reads its own bookings.
	"GIRO-OF-THE-COMMITTEE": nil, "6500700": nil, "ID-OF-A-LINE": nil, "TEXT-OF-A-LINE": nil, "CHARGE-OF-CITY": {"city"},
}

// readers are one principal of each role, and nobody. Alice is an admin and ada an auditor;
// oracle-h has weight in another market only.
var readers = []string{nobody, "sunny", "windy", "city", "town", "oracle-a", "oracle-h", voter, "alice", "ada"}

func readsEverything(who string) bool { return who == "alice" || who == "ada" }

// twoHouseholds starts a cluster with two households that share a market and nothing else.
func twoHouseholds(t *testing.T) *story {
	return householdsHeldFor(t, 3_600) // no settlement is released during the test
}

// householdsHeldFor is twoHouseholds with a dispute window of so many blocks.
func householdsHeldFor(t *testing.T, window uint64) *story {
	// The test opens hundreds of pages a second, as nobody does.
	c := startWith(t, func(c *transport.Config) { c.Limits.ChecksPerSecond, c.Limits.ChecksBurst = 1e6, 1e6 }, func(g *genesis.Genesis) {
		g.Markets[0].DisputeWindowBlocks = window
		heat := g.Markets[0]
		heat.Market = "heat"
		g.Markets = append(g.Markets, heat)
		g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: "heat", Oracle: "oracle-h", Weight: 1})
		for name, role := range map[string]string{"town": genesis.RolePayer, "oracle-h": genesis.RoleOracle, voter: genesis.RoleOracle} {
			key := keyOf(name)
			possession := genesis.Possession{Principal: name, Role: role, Key: publicOf(key)}
			g.Principals = append(g.Principals, genesis.Principal{Principal: name, Role: role, PublicKey: publicOf(key), Proof: possession.Prove(key)})
		}
	})
	c.people["town"], c.people["oracle-h"], c.people[voter] = keyOf("town"), keyOf("oracle-h"), keyOf(voter)
	s := &story{threeNodes: c, web: insecure(t)}
	for _, m := range []fsm.MeterRow{{Meter: meterA, Provider: "sunny", Payer: "city"}, {Meter: meterB, Provider: "windy", Payer: "town"}} {
		m.Capacity, m.IntervalMs, m.Decimals, m.CountsFrom = 1_000_000, 1_000, 3, 1
		c.Threshold(&fsm.RegisterMeters{Market: energy, Meters: []fsm.MeterRow{m}})
	}
	for _, d := range []fsm.Deposit{
		{Account: "payer/city", Amount: fsm.Amount{Lo: 5_100_200}, Reference: "bank-city"},
		{Account: "payer/town", Amount: fsm.Amount{Lo: 5_300_400}, Reference: "bank-town"},
		{Account: "provider/sunny", Amount: fsm.Amount{Lo: 1000}, Reference: "sunny 1"},
		{Account: "provider/windy", Amount: fsm.Amount{Lo: 1000}, Reference: "windy 1"},
	} {
		d.Asset = "BLOCK"
		c.Threshold(&d)
	}
	_, document := s.do(t, http.MethodGet, s.Nodes[0].URL+"/openapi.json", "", nil)
	s.answers = answersOf(t, document)
	return s
}

// sign builds a command with a nonce that the lane has not used.
func (s *story) sign(t *testing.T, who, lane string, cmd any) (body []byte, id string) {
	t.Helper()
	e, err := s.Signer(who).Build(cmd, lane, s.next(), time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return e.JSON(), e.Identity().String()
}

func (s *story) accepted(t *testing.T, who, lane string, cmd any) api.Outcome {
	t.Helper()
	body, _ := s.sign(t, who, lane, cmd)
	response, text := s.do(t, http.MethodPost, s.Nodes[0].URL+"/v1/commands", "", body)
	if response.StatusCode != http.StatusOK {
		t.Fatalf("%T: %s", cmd, text)
	}
	return decode[api.Outcome](t, text)
}

var (
	base64Text = regexp.MustCompile(`[A-Za-z0-9+/]{40,}`)
	// The genesis is public, with the names of the first principals.
	genesisPayload = regexp.MustCompile(`genesis\.v1\+json","payload":"[^"]*"`)
)

// checkAnswer fails if an answer contains a secret that the reader may not know. The request
// itself is no secret. Signed commands and receipts are in base64, so it searches them too.
func checkAnswer(t *testing.T, who, request string, body []byte) {
	t.Helper()
	if readsEverything(who) {
		return
	}
	body = base64Text.ReplaceAllFunc(genesisPayload.ReplaceAll(body, nil), func(text []byte) []byte {
		decoded, _ := base64.RawStdEncoding.AppendDecode(nil, text)
		return slices.Concat(text, decoded)
	})
	for secret, known := range secrets {
		if !slices.Contains(known, who) && !strings.Contains(request, secret) && bytes.Contains(body, []byte(secret)) {
			t.Errorf("%s as %q shows %q: %.600s", request, who, secret, body)
		}
	}
}

// limitedRoutes refuse all keys but those of admins, auditors and the listed readers, whatever the object.
var limitedRoutes = map[string][]string{
	"disbursements": {voter}, "disbursement": {voter}, "treasury-timeline": {voter}, "treasury-balance": {voter},
	"treasury-history": {voter}, "treasury-course": {voter}, "treasury-summary": {voter}, "treasury-rules": {voter},
	"treasury-export": nil, "payouts": nil, "payees": nil, "deposits": nil, "bank-lines": nil, "bank-statements": nil, "opening": nil, "payment-receipts": nil,
	"pending": nil, "node-report": nil, "feed": {"oracle-a"}, "market-days": {"oracle-a"},
}

// routesByRole requests objects of both households through every route.
func (s *story) routesByRole(t *testing.T, commands map[string]string, paid string) {
	key := func(who string) string { return s.Signer(who).KeyID().String() }
	both := func(format string, a, b any) []string {
		return []string{fmt.Sprintf(format, a), fmt.Sprintf(format, b)}
	}
	numbers := func(path string) (paths []string) {
		for n := 1; n <= 4; n++ {
			paths = append(paths, fmt.Sprintf("%s/%s/%d", path, energy, n))
		}
		return paths
	}
	requests := map[string][]string{
		"outcome": both("/v1/commands/%s", commands["sunny"], commands["windy"]),
		"pending": {"/v1/pending"}, "markets": {"/v1/markets"}, "market-days": {"/v1/markets/energy/days"}, "provider-service": {"/v1/provider-service", "/v1/provider-service?limit=1"}, "governor": {"/v1/governor", "/v1/governor?market=energy&limit=5"}, "energy-summary": {"/v1/energy/summary"}, "market-history": {"/v1/markets/energy/history"}, "market-prices": {"/v1/markets/energy/prices"}, "providers": {"/v1/providers", "/v1/providers?limit=1"},
		"meters": append(both("/v1/meters?meter=%s", meterA, meterB), "/v1/meters", "/v1/meters?limit=1", "/v1/meters?market=energy", "/v1/meters?details=true", "/v1/meters?payer=city&idle=true&details=true&limit=1", "/v1/meters?payer=town", "/v1/meters?meters="+meterA+","+meterB),
		"delivered": slices.Concat(both("/v1/energy/delivered?provider=%s", "sunny", "windy"), both("/v1/energy/delivered?payer=%s", "city", "town"),
			[]string{"/v1/energy/delivered?market=energy&months=1", "/v1/energy/delivered?meters=" + meterA + "," + meterB}),
		"names": both("/v1/names?text=%.3s", "sunny", "windy"),
		"readings": append(both("/v1/readings?market=energy&meter=%s", meterA, meterB), "/v1/readings?market=energy", "/v1/readings?market=energy&meters="+meterA+","+meterB,
			"/v1/readings?market=energy&signed=true", "/v1/readings?market=energy&signed=true&brief=true"),
		"reading": numbers("/v1/readings"), "feed": {"/v1/feed?market=energy&signed=true"},
		"opening": {"/v1/treasury/opening?day=2100-01-01", "/v1/treasury/opening?day=2100-01-01&limit=1"}, "payment-receipts": {"/v1/treasury/receipts", "/v1/treasury/receipts?limit=1"},
		"rejected-readings": append(both("/v1/readings/rejected?meter=%s", meterA, meterB), "/v1/readings/rejected"),
		"meter-settlements": both("/v1/meters/%s/settlements", meterA, meterB),
		"meter-readings":    append(both("/v1/meters/%s/readings", meterA, meterB), "/v1/meters/"+meterB+"/readings?limit=1"), "meter-days": both("/v1/meters/%s/days", meterA, meterB),
		"settlements": {"/v1/settlements?market=energy", "/v1/settlements?market=energy&limit=1"}, "settlement": numbers("/v1/settlements"),
		"disputes": {"/v1/disputes?market=energy", "/v1/disputes?market=energy&limit=1", "/v1/disputes?market=energy&ended=true", "/v1/disputes?market=energy&notes=true"}, "dispute": {"/v1/disputes/energy/1", "/v1/disputes/energy/2"},
		"settled-readings": {"/v1/settlements/energy/1/readings", "/v1/settlements/energy/2/readings", "/v1/settlements/energy/3/readings"},
		"accounts":         {"/v1/accounts", "/v1/accounts?limit=1"}, "provider-position": both("/v1/providers/%s/position", "sunny", "windy"),
		"agreements": {"/v1/agreements", "/v1/agreements?limit=1", "/v1/agreements?payer=town"}, "agreement": both("/v1/agreements/%s", "city/sunny", "town/windy"),
		"claims": {"/v1/claims", "/v1/claims?limit=1", "/v1/claims?provider=windy"}, "claim": s.claims(""), "claim-rows": s.claims("/rows"), "claim-evidence": s.claims("/evidence"),
		"claim-seal":       s.seals(),
		"settled-evidence": {"/v1/markets/energy/evidence?settlements=1", "/v1/markets/energy/evidence?settlements=1,2,3"},
		"settled-together": {"/v1/markets/energy/settled?settlements=1,2", "/v1/markets/energy/settled?settlements=2,1"},
		"proofs":           nil, // leavesByRole
		"admin-rules":      {"/v1/admin-rules"}, "owed-payouts": {"/v1/treasury/owed", "/v1/treasury/owed?limit=1"},
		"payers":           {"/v1/payers", "/v1/payers?limit=1", "/v1/payers?soonest=true"},
		"payer-position":   both("/v1/payers/%s/position", "city", "town"),
		"statement":        append(both("/v1/statements/%s", "sunny", "windy"), both("/v1/statements/%s", "city", "town")...),
		"statement-meters": append(both("/v1/statements/%s/meters", "sunny", "windy"), both("/v1/statements/%s/meters", "city", "town")...), "statement-readings": both("/v1/statements/%s/readings", "sunny", "windy"),
		"explain": slices.Concat(both("/v1/explain/%s", "sunny", "windy"), both("/v1/explain/meter/%s", meterA, meterB), both("/v1/explain/%s", commands["sunny"], commands["windy"]),
			numbers("/v1/explain"), numbers("/v1/explain/tally"), numbers("/v1/explain/settlement"), []string{"/v1/explain/disbursement/" + paid},
			both("/v1/explain/payer/%s", "city", "town"), both("/v1/explain/%s", "bank-city", "bank-town"), both("/v1/explain/%.12s", commands["sunny"], commands["windy"]),
			both("/v1/explain/provider/%s/held", "sunny", "windy"), both("/v1/explain/key/%s", key("sunny"), key("windy")), s.explainLeaves(),
			both("/v1/explain/%s", "city/sunny", "town/windy"), both("/v1/explain/agreement/%s", "city/sunny", "town/windy"), s.explainDelayed()),
		"reputation": both("/v1/providers/%s/reputation", "sunny", "windy"), "oracle-record": both("/v1/oracles/%s/record", "oracle-a", "oracle-h"),
		"keys":  append(both("/v1/keys?key=%s", key("sunny"), key("windy")), "/v1/keys", "/v1/keys?limit=1"),
		"lanes": both("/v1/lanes?key=%s", key("sunny"), key("windy")),
		"nodes": {"/v1/nodes"}, "conditions": {"/v1/conditions"}, "node-report": {"/v1/node-report"}, "status": {"/v1/status"}, "reader": {"/v1/reader"}, "digest": {"/v1/digest"},
		"receipt-list": {"/v1/receipts", "/v1/receipts?kind=reading,settlement&limit=1", "/v1/receipts?about=account+provider/windy"}, "receipt": nil, "receipt-proof": nil, "events": nil, // leavesByRole and eventsByRole
		"checkpoint": {"/checkpoint"}, "final-checkpoint": {"/v1/checkpoint"}, "witnesses": {"/v1/witnesses"}, "witnessed-checkpoint": nil, // these nodes witness no other log
		"policy": {"/v1/policy", "/v1/policy?format=text"}, "genesis": {"/v1/genesis"}, "asset": {"/v1/asset"},
		"tile":  {"/tile/0/000.p/9", "/tile/entries/000.p/9"},
		"index": nil, "openapi": nil, "schemas": nil, "schema": nil, "reference": nil, // the same for every cluster
		"disbursements": {"/v1/treasury/disbursements"}, "disbursement": {"/v1/treasury/disbursements/" + paid},
		"treasury-timeline": {"/v1/treasury/timeline?disbursement=" + paid}, "treasury-balance": {"/v1/treasury/balance"},
		"treasury-history": {"/v1/treasury/history"}, "treasury-course": {"/v1/treasury/course"}, "treasury-summary": {"/v1/treasury/summary"}, "treasury-rules": {"/v1/treasury/rules"},
		"withdrawals": {"/v1/treasury/withdrawals", "/v1/treasury/withdrawals?limit=1", "/v1/treasury/withdrawals?account=provider/windy"}, "treasury-export": {"/v1/treasury/export"}, "payees": {"/v1/treasury/payees"},
		"bank-lines": {"/v1/treasury/bank/lines", "/v1/treasury/bank/lines?state=undecided"}, "bank-statements": {"/v1/treasury/bank/statements"},
		"payouts": {"/v1/treasury/payouts", "/v1/treasury/payouts?reference=wire", "/v1/treasury/payouts?reference=wire&limit=1"}, "deposits": both("/v1/treasury/deposits?reference=%s", "bank-city", "bank-town"),
	}
	public := []string{"nodes", "conditions", "checkpoint", "final-checkpoint", "witnesses", "policy", "genesis", "asset", "receipt-list", "reader"}
	_, document := s.do(t, http.MethodGet, s.Nodes[0].URL+"/openapi.json", "", nil)
	for _, methods := range decode[struct {
		Paths map[string]map[string]struct{ OperationID string }
	}](t, document).Paths {
		get, reads := methods["get"]
		if !reads {
			continue // commands: see guessedCommand
		}
		paths, known := requests[get.OperationID]
		if !known {
			t.Errorf("this test does not know the route %s: add requests for it", get.OperationID)
		}
		for _, path := range paths {
			for _, who := range readers {
				response, body := s.as(t, who, path)
				checkAnswer(t, who, path, body)
				if readsEverything(who) && response.StatusCode != 200 && !strings.Contains(path, "/3") && !strings.Contains(path, "/4") {
					t.Errorf("%s as %s: %d %s", path, who, response.StatusCode, body)
				}
				if entitled, limited := limitedRoutes[get.OperationID]; limited && who != nobody && !readsEverything(who) {
					if want := map[bool]int{true: 200, false: 403}[slices.Contains(entitled, who)]; response.StatusCode != want {
						t.Errorf("%s as %s: %d, want %d", path, who, response.StatusCode, want)
					}
				}
				if who == nobody && response.StatusCode != 401 && !slices.Contains(public, get.OperationID) && !strings.HasPrefix(path, "/tile/0") {
					t.Errorf("%s without a token: %d", path, response.StatusCode)
				}
			}
		}
	}
	// A seal names nobody, so only its status shows who gets it.
	for i, seal := range s.seals() {
		for _, who := range readers {
			ofSeal, _ := s.as(t, who, seal)
			if ofClaim, _ := s.as(t, who, s.claims("")[i]); ofSeal.StatusCode != ofClaim.StatusCode {
				t.Errorf("%s as %s: %d, and %d for the claim", seal, who, ofSeal.StatusCode, ofClaim.StatusCode)
			}
		}
	}
	// Everybody reads their own.
	for who, paths := range map[string][]string{
		"sunny": {"/v1/meters", "/v1/settlements?market=energy", "/v1/accounts", "/v1/providers/sunny/position", "/v1/statements/sunny", "/v1/statements/sunny/meters", "/v1/statements/sunny/readings", "/v1/meters/" + meterA + "/readings", "/v1/keys", "/v1/commands/" + commands["sunny"], "/v1/treasury/withdrawals"},
		"city":  {"/v1/meters?meter=" + meterA, "/v1/accounts", "/v1/keys", "/v1/payers", "/v1/payers/city/position", "/v1/statements/city", "/v1/statements/city/meters"}, "oracle-a": {"/v1/meters", "/v1/settlements?market=energy"},
	} {
		for _, path := range paths {
			response, body := s.as(t, who, path)
			own := map[string]string{"sunny": "sunny", "city": "city", "oracle-a": meterB}[who]
			if strings.Contains(path, "/commands/") {
				own = commands["sunny"]
			}
			if strings.Contains(path, "/meters/") {
				own = meterA
			}
			if response.StatusCode != 200 || !bytes.Contains(body, []byte(own)) {
				t.Errorf("%s as %s: %d %s", path, who, response.StatusCode, body)
			}
		}
	}
	// A command of somebody else looks like one that does not exist.
	_, other := s.as(t, "sunny", "/v1/commands/"+commands["windy"])
	unknown := strings.Repeat("ab", 32)
	_, none := s.as(t, "sunny", "/v1/commands/"+unknown)
	if string(other) != strings.ReplaceAll(string(none), unknown, commands["windy"]) {
		t.Errorf("another's command: %s\nan unknown one: %s", other, none)
	}
}

// explainDelayed returns requests for the explanation of each waiting command, and of an owed debit.
func (s *story) explainDelayed() []string {
	paths := []string{"/v1/explain/fee%201"}
	for _, d := range s.Nodes[0].Cluster.View().Delayed() {
		paths = append(paths, "/v1/explain/"+d.Command.Identity().String(), "/v1/explain/"+d.Command.Identity().String()[:12])
	}
	return paths
}

// explainLeaves returns requests for the explanation of each leaf of the journal.
func (s *story) explainLeaves() (paths []string) {
	for leaf := range s.Nodes[0].Cluster.FinalSize() {
		paths = append(paths, fmt.Sprintf("/v1/explain/receipt/%d", leaf))
	}
	return paths
}

// hiddenIDs: an id of somebody else gets the same answer as one that nobody has.
func (s *story) hiddenIDs(t *testing.T, withdrawal, command string) {
	key := s.Signer("windy").KeyID().String()
	for _, ids := range [][2]string{
		{"windy", "winda"},
		{"provider/windy", "provider/winda"},
		{"provider/windy/held", "provider/winda/held"},
		{"town", "tawn"},
		{"payer/town", "payer/tawn"},
		{"alice", "alace"},
		{"admin/alice", "admin/alace"},
		{meterB, "meter-x"},
		{"meter/" + meterB, "meter/meter-x"},
		{"bank-town", "bank-tawn"},
		{"inverter", "invertar"},
		{"WIRE-OF-WINDY", "WIRE-OF-WINDA"},
		{key, strings.Repeat("ab", 16)},
		{key[:12], strings.Repeat("ab", 6)},
		{"key/" + key, "key/" + strings.Repeat("ab", 16)},
		{withdrawal, strings.Repeat("ab", 32)},
		{"withdrawal/" + withdrawal, "withdrawal/" + strings.Repeat("ab", 32)},
		{withdrawal[:16], strings.Repeat("ab", 8)},
		{command[:16], strings.Repeat("ab", 8)},
	} {
		hidden, other := s.as(t, "sunny", "/v1/explain/"+ids[0])
		unknown, none := s.as(t, "sunny", "/v1/explain/"+ids[1])
		_, of, _ := strings.Cut("/"+ids[0], "/")
		_, ofNone, _ := strings.Cut("/"+ids[1], "/")
		for _, prefix := range []string{"provider/", "payer/", "admin/", "meter/", "key/", "withdrawal/"} {
			of, ofNone = strings.TrimPrefix(of, prefix), strings.TrimPrefix(ofNone, prefix)
		}
		if hidden.StatusCode != unknown.StatusCode || hidden.StatusCode != 404 || strings.ReplaceAll(string(none), ofNone, of) != string(other) {
			t.Errorf("%s: %d %s\n%s: %d %s", ids[0], hidden.StatusCode, other, ids[1], unknown.StatusCode, none)
		}
	}
}

// as sends a read with the token of a principal, or without one.
func (s *story) as(t *testing.T, who, path string) (*http.Response, []byte) {
	t.Helper()
	token := ""
	if who != nobody {
		token = s.token(t, who)
	}
	return s.do(t, http.MethodGet, s.Nodes[0].URL+path, token, nil)
}

// leavesByRole reads every leaf of the journal by its number.
func (s *story) leavesByRole(t *testing.T) {
	size := s.Nodes[0].Cluster.FinalSize()
	for _, who := range readers {
		found := 0
		for leaf := range size {
			path := fmt.Sprintf("/v1/receipts/%d.tlog-proof", leaf)
			text, err := s.Nodes[0].Cluster.Leaf(leaf)
			if err != nil {
				t.Fatal(err)
			}
			response, _ := s.as(t, who, path)
			if text[0] == fsm.LeafReceipt {
				batchPath := fmt.Sprintf("/v1/proofs?leaves=%d,%d", leaf, leaf+1)
				batch, body := s.as(t, who, batchPath)
				checkAnswer(t, who, batchPath, body)
				if batch.StatusCode != response.StatusCode {
					t.Errorf("%s as %q: %d, and for the single leaf %d", batchPath, who, batch.StatusCode, response.StatusCode)
				}
			}
			switch {
			case response.StatusCode == 200:
				found++
				checkAnswer(t, who, path, text)
				if text[0] != fsm.LeafReceipt && text[0] != fsm.LeafCommand && !readsEverything(who) {
					t.Errorf("%q reads leaf %d, which is no command or receipt", who, leaf)
				}
			case response.StatusCode != 404 || readsEverything(who):
				t.Errorf("%s as %q: %d", path, who, response.StatusCode)
			}
		}
		if found == 0 || readsEverything(who) != (uint64(found) == size) {
			t.Errorf("%q reads %d of %d leaves", who, found, size)
		}
	}
}

// eventsByRole reads the whole history as a stream.
func (s *story) eventsByRole(t *testing.T) {
	for _, who := range readers {
		token := ""
		if who != nobody {
			token = s.token(t, who)
		}
		kinds := map[string]bool{}
		for _, e := range s.listenTo(t, s.Nodes[0].URL+"/v1/events?after=0", token, "").until("a checkpoint", func(e streamBlock) bool { return e.Event == "checkpoint" }) {
			kinds[e.Event] = true
			text, err := json.Marshal(e.Data)
			if err != nil {
				t.Fatal(err)
			}
			checkAnswer(t, who, "event "+e.String(), text)
		}
		if want := who != nobody && who != "oracle-h" && who != voter; kinds["settlement"] != want || kinds["reading_accepted"] != want {
			t.Errorf("%q receives events %v", who, kinds)
		}
	}
	if response, _ := s.as(t, nobody, "/v1/events?"+url.Values{"kind": {"withdrawal"}}.Encode()); response.StatusCode != 401 {
		t.Errorf("withdrawals without a token: %d", response.StatusCode)
	}
}

// receiptsByRole checks every kind of receipt about windy's household, which town pays.
func (s *story) receiptsByRole(t *testing.T, settlements [3]api.OneSettlement) {
	number := uint64(1)
	if settlements[2].Provider == "windy" {
		number = 2
	}
	market := []string{"windy", "town", "oracle-a"}
	kinds := map[string]struct {
		body    any
		readers []string
	}{
		fsm.KindSettlement:   {&fsm.SettlementReceipt{Market: energy, Meter: meterB, Provider: "windy", Payer: "town"}, market},
		fsm.KindRelease:      {&fsm.ReleaseReceipt{Market: energy, Settlement: number, Provider: "windy"}, market},
		fsm.KindReading:      {&fsm.ReadingReceipt{Market: energy, Meter: meterB}, market},
		fsm.KindEvidence:     {&fsm.EvidenceReceipt{Market: energy, Oracle: "oracle-b"}, []string{"oracle-a"}},
		fsm.KindDispute:      {&fsm.DisputeReceipt{Market: energy, Meter: meterB, Provider: "windy", Payer: "town"}, market},
		fsm.KindFine:         {&fsm.FineReceipt{Provider: "windy"}, []string{"windy"}},
		fsm.KindThreshold:    {&fsm.ThresholdReceipt{Command: "deposit", Facts: []fsm.Field{{Name: "account", Value: "payer/town"}, {Name: "meter", Value: meterB}}}, []string{"town"}},
		fsm.KindNotice:       {&fsm.NoticeReceipt{Event: fsm.NoticeCut, Facts: []fsm.Field{{Name: "agreement", Value: "town/gone"}, {Name: "meter", Value: meterB}}}, market},
		fsm.KindWithdrawal:   {&fsm.WithdrawalReceipt{Account: "provider/windy"}, []string{"windy"}},
		fsm.KindDisbursement: {&fsm.DisbursementReceipt{Destination: "provider/windy"}, []string{voter}},
		fsm.KindPause:        {&fsm.PauseReceipt{By: "bob"}, []string{voter}},
		fsm.KindCut:          {&fsm.CutReceipt{}, readers},
		fsm.KindPolicy:       {&fsm.PolicyReceipt{}, readers},
		fsm.KindRules:        {&fsm.RulesReceipt{}, readers},
	}
	server := s.another(t, transport.Config{}, nil).server
	for _, spec := range fsm.ReceiptSpecs() {
		row, known := kinds[spec.Kind]
		if !known {
			t.Errorf("this test does not know the receipt %s: state who may read it", spec.Kind)
			continue
		}
		for _, who := range readers {
			var key fsm.KeyID
			if who != nobody {
				key = s.Signer(who).KeyID()
			}
			got, err := server.Reads(key, row.body)
			if want := readsEverything(who) || slices.Contains(row.readers, who); err != nil || got != want {
				t.Errorf("%q reads a receipt of kind %s: %v, want %v; %v", who, spec.Kind, got, want, err)
			}
		}
	}
}

// guessedCommand: an identity covers no signature. Whoever guesses the payload of a command
// and signs it must not get its outcome.
func (s *story) guessedCommand(t *testing.T) {
	e := s.Reading(s.next(), 1_111_999, time.Now())
	if _, err := s.Client("").Submit(s.Context(), e); err != nil {
		t.Fatal(err)
	}
	guess := e
	guess.Signatures = []envelope.Signature{envelope.Sign(s.Key("windy"), e.PayloadType, e.Payload)}
	for _, path := range []string{"/v1/commands", "/v1/commands:batch"} {
		response, text := s.do(t, http.MethodPost, s.Nodes[0].URL+path, "", guess.JSON())
		if bytes.Contains(text, []byte(`"accepted":true`)) || bytes.Contains(text, []byte(`"leaf"`)) {
			t.Errorf("%s: a guessed command gets %d %s", path, response.StatusCode, text)
		}
	}
}
