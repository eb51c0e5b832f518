package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func namesOf(c *Client) string {
	var names []string
	for _, m := range c.Members() {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func basesOf(c *Client) []string {
	var bases []string
	for _, e := range c.endpoints() {
		bases = append(bases, e.base)
	}
	return bases
}

func mustDial(t *testing.T, config Config) *Client {
	t.Helper()
	config.Genesis = vectorGenesis(t)
	c, err := Dial(config)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func mustLearn(t *testing.T, c *Client, chain string) {
	t.Helper()
	if err := c.committee.learn(context.Background(), api.PolicyChain{Chain: chain}); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyAClientWithoutURLsChangesItsAddresses(t *testing.T) {
	founders := basesOf(mustDial(t, Config{}))
	for _, given := range [][]string{nil, founders, founders[:1]} {
		c := mustDial(t, Config{URLs: given})
		mustLearn(t, c, chainIn(t, "chain.json", "chain"))
		want := given
		if given == nil {
			for _, m := range c.Members() {
				want = append(want, m.URL)
			}
			if slices.Equal(want, founders) {
				t.Fatal("the chain of the vectors changes no address")
			}
		}
		if got := basesOf(c); !slices.Equal(got, want) {
			t.Errorf("given %v, it uses %v, want %v", given, got, want)
		}
	}
}

func TestRequestsGoOnAtThePreferredNodeAfterAChange(t *testing.T) {
	for i := range 3 {
		c := mustDial(t, Config{})
		preferred := c.endpoints()[i]
		c.preferNode(preferred)
		mustLearn(t, c, chainIn(t, "chain.json", "chain"))
		if stays := c.committee.at(preferred.address) != ""; stays != (c.order()[0] == preferred) {
			t.Errorf("%s stays: %t; requests begin at %s", preferred.base, stays, c.order()[0].base)
		}
	}
}

func TestChainFile(t *testing.T) {
	chain := chainIn(t, "chain.json", "chain")
	founders := namesOf(mustDial(t, Config{}))
	file := filepath.Join(t.TempDir(), "new directory", "chain")
	first := mustDial(t, Config{ChainFile: file})
	mustLearn(t, first, chain)
	if got := namesOf(mustDial(t, Config{ChainFile: file})); got != namesOf(first) || got == founders {
		t.Fatalf("the next client knows %s; the first one %s", got, namesOf(first))
	}

	for name, text := range map[string]string{
		"empty":     "",
		"truncated": chain[:len(chain)-9],
		"altered":   chain[:len(chain)/4] + "x" + chain[len(chain)/4+1:],
		"newer":     "tallyvault-policy-chain v2\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c := mustDial(t, Config{ChainFile: file})
		if got := namesOf(c); got != founders {
			t.Errorf("%s: the client knows %s", name, got)
		}
		mustLearn(t, c, chain)
		if saved, _ := os.ReadFile(file); string(saved) != chain {
			t.Errorf("%s: the file is not written again", name)
		}
	}

	unwritable := mustDial(t, Config{ChainFile: filepath.Join(file, "below a file")})
	if mustLearn(t, unwritable, chain); namesOf(unwritable) != namesOf(first) {
		t.Errorf("without a file that it can write, the client knows %s", namesOf(unwritable))
	}
}

func TestARememberedEraOnlyGivesAddresses(t *testing.T) {
	file := filepath.Join(t.TempDir(), "chain")
	era := chainIn(t, "eras.json", "chain")
	if err := os.WriteFile(file, []byte(era), 0o600); err != nil {
		t.Fatal(err)
	}
	c := mustDial(t, Config{ChainFile: file})
	var want []string
	for _, n := range historyIn(t, "eras.json", "chain").Newest().Nodes {
		want = append(want, n.APIAddress)
	}
	if got := c.committee.recall(); !slices.Equal(got, want) || len(c.Recoveries()) > 0 {
		t.Errorf("addresses %v, want %v; recoveries %v", got, want, c.Recoveries())
	}
	mustLearn(t, c, chainIn(t, "chain.json", "chain"))
	if saved, _ := os.ReadFile(file); string(saved) != era {
		t.Error("a chain of the earlier era has replaced the file")
	}
}

// The keys of nodes that have left can still sign a history that begins with the genesis.
func TestAChainMustContinueTheKnownOne(t *testing.T) {
	known := historyIn(t, "chain.json", "chain").Versions()
	other := known[1]
	other.Policy.K++
	file := filepath.Join(t.TempDir(), "chain")
	c := mustDial(t, Config{ChainFile: file})
	if err := c.committee.adopt(known); err != nil {
		t.Fatal(err)
	}
	members := namesOf(c)
	err := c.committee.adopt(append(known[:1:1], other, known[0]))
	if !errors.Is(err, ErrOtherCommittee) || !strings.Contains(err.Error(), file) {
		t.Errorf("another history: %v", err)
	}
	if err := c.committee.adopt(known[:1]); err != nil || namesOf(c) != members {
		t.Errorf("a shorter chain: %v; the client knows %s", err, namesOf(c))
	}
	if err := c.committee.adopt(append(known[:2:2], known[0])); err != nil || namesOf(c) == members {
		t.Errorf("a longer chain: %v; the client knows %s", err, namesOf(c))
	}
}

// The newest checkpoint can verify with an older chain too, but a backup with that chain is of no use.
func TestOnlyTheNewestChainsCountForABackup(t *testing.T) {
	newest := chainIn(t, "chain.json", "chain")
	var urls []string
	for _, chain := range []string{"tallyvault-policy-chain v1\n", newest} {
		node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(api.PolicyChain{Chain: chain})
		}))
		defer node.Close()
		urls = append(urls, node.URL)
	}
	c := mustDial(t, Config{URLs: urls})
	for _, e := range c.listed {
		e.committee = nil // no pins
	}
	if chains := c.newestChains(t.Context()); len(chains) != 1 || chains[0].text != newest {
		t.Errorf("%+v", chains)
	}
}
