package founding

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// withPaperKey returns an admin with a second key.
func withPaperKey(t *testing.T, name string) genesis.Principal {
	t.Helper()
	var keys [2]ed25519.PrivateKey
	for i := range keys {
		_, key, err := ed25519.GenerateKey(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		keys[i] = key
	}
	s, err := publickey.New(keys[0], [16]byte{}, name, "admin")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.AddPaperKey(keys[0], keys[1]); err != nil {
		t.Fatal(err)
	}
	p, err := s.Founder()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// With 67 % as the quorum, all three of three equal oracles were needed.
func TestAdviceOnOracles(t *testing.T) {
	p := plan(t, committee(t, 3))
	p.OracleWeights = nil
	for _, name := range []string{"olga", "omar", "oona"} {
		p.Principals = append(p.Principals, principal(t, name, "oracle"))
		p.OracleWeights = append(p.OracleWeights, genesis.OracleWeight{Market: "energy", Oracle: name, Weight: 1})
	}
	p.OracleWeights = append(p.OracleWeights, genesis.OracleWeight{Market: "ad", Oracle: "olga", Weight: 1})
	got := Advice(assemble(t, p))
	for _, want := range []string{
		"energy           1 of 3 oracles may be silent, whichever they are\n",
		"ad               0 of 1 oracles may be silent: a single one that is away can stop all settlements\n",
		"storage          no oracle has a vote, so readings are refused",
		"Better: three oracles of equal weight",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the advice lacks %q:\n%s", want, got)
		}
	}
}

func TestAdvice(t *testing.T) {
	zero := uint32(0)
	const needed, lost, second = "every admin is needed", "loses her only key", "without a second key on paper: "
	tests := []struct {
		name          string
		nodes         int
		faulty        *uint32
		threshold     uint32
		admins        []genesis.Principal
		want, without []string
	}{
		{
			"three of each", 3, nil, 2,
			[]genesis.Principal{withPaperKey(t, "ann"), withPaperKey(t, "ben"), withPaperKey(t, "cleo")},
			nil,
			[]string{needed, lost, second, "choice of f"},
		},
		{
			"two of two, one key each", 3, nil, 2,
			[]genesis.Principal{principal(t, "ann", "admin"), principal(t, "ben", "admin")},
			[]string{needed, lost, second + "ann, ben"},
			nil,
		},
		{
			"two of two, two keys each", 3, nil, 2,
			[]genesis.Principal{withPaperKey(t, "ann"), withPaperKey(t, "ben")},
			[]string{needed},
			[]string{lost, second},
		},
		{
			"five nodes", 5, nil, 1,
			[]genesis.Principal{withPaperKey(t, "ann"), principal(t, "ben", "admin")},
			[]string{
				second + "ben",
				"> f=1, k=4  One node may be down. Two lost disks can never be replaced.\n    One node that lies can delay",
				"  f=0, k=3  Two nodes may be down. Three lost disks can never be replaced.\n    No node may lie.",
			},
			[]string{needed},
		},
		{
			"five nodes, none may lie", 5, &zero, 1,
			[]genesis.Principal{withPaperKey(t, "ann"), withPaperKey(t, "ben")},
			[]string{"\n  f=1, k=4", "\n> f=0, k=3"},
			nil,
		},
		{
			"seven nodes", 7, nil, 1,
			[]genesis.Principal{withPaperKey(t, "ann"), withPaperKey(t, "ben")},
			[]string{"> f=2, k=5  Two nodes may be down. Three lost disks", "Two together can, if one of them leads", "  f=0, k=4"},
			[]string{"f=1", "two may lie"},
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p := plan(t, committee(t, test.nodes))
			p.Faulty, p.AdminThreshold = test.faulty, test.threshold
			p.Principals = append(test.admins, principal(t, "oracle-a", "oracle"))
			got := Advice(assemble(t, p))
			for _, want := range test.want {
				if !strings.Contains(got, want) {
					t.Errorf("the advice lacks %q:\n%s", want, got)
				}
			}
			for _, not := range test.without {
				if strings.Contains(got, not) {
					t.Errorf("the advice contains %q:\n%s", not, got)
				}
			}
		})
	}
}
