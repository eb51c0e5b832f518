package node

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/founding"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
)

// olderGenesisSummary is the output of genesis verify --json for release e62c18a4.
type olderGenesisSummary struct {
	Release    string            `json:"release"`
	Cluster    string            `json:"cluster"`
	Hash       string            `json:"hash"`
	ShortHash  string            `json:"short_hash"`
	Name       string            `json:"name"`
	Profile    string            `json:"profile"`
	Nodes      int               `json:"nodes"`
	Faulty     uint32            `json:"faulty"`
	Cosigners  uint32            `json:"cosigners"`
	Signatures map[string]string `json:"signatures"`
	Payload    json.RawMessage   `json:"payload"`
}

// verifyOlderGenesis is genesis verify for release e62c18a4.
func verifyOlderGenesis(c *cli.Context, file []byte) error {
	g, err := e62c18a4.ParseGenesis(file)
	if err != nil {
		return shell.WithAdvice(err, "Get the file again from the directory of a node, and compare the short hash.")
	}
	if !c.Bool("json") {
		return shell.Prosef(c, "%s", describeOlderGenesis(g))
	}
	out := olderGenesisSummary{
		Release: e62c18a4.Name, Cluster: g.ClusterID(), Hash: hex.EncodeToString(g.Hash[:]), ShortHash: g.ShortHash(), Name: g.Name, Profile: g.Profile,
		Nodes: len(g.Nodes), Faulty: g.Faulty, Cosigners: g.Cosigners, Signatures: map[string]string{}, Payload: g.Envelope.Payload,
	}
	for _, n := range g.Nodes {
		out.Signatures[n.Name] = string(founding.Good)
	}
	return shell.PrintJSON(c, out)
}

func describeOlderGenesis(g *e62c18a4.Signed) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Cluster %q (%s), profile %s, written by release %s.\nShort hash to read aloud: %s\n", g.Name, g.ClusterID(), g.Profile, e62c18a4.Number, g.ShortHash())
	fmt.Fprintf(&b, "\nCommittee of n=%d nodes, f=%d, k=%d must cosign:\n", len(g.Nodes), g.Faulty, g.Cosigners)
	for _, n := range g.Nodes {
		fmt.Fprintf(&b, "  %-16s peers %s  API %s\n", n.Name, n.PeerAddress, n.APIAddress)
	}
	fmt.Fprintf(&b, "\nPrincipals (threshold of the admins: %d):\n", g.AdminThreshold)
	for _, p := range g.Principals {
		fmt.Fprintf(&b, "  %-16s %s\n", p.Principal, p.Role)
	}
	for _, m := range g.Markets {
		fmt.Fprintf(&b, "\nMarket %s: %d minor units of %s per %s, fee %s, stage %s.\n", m.Market, m.UnitPrice, m.Asset, m.Unit, phrase.Percent(uint64(m.FeeBps)*100), m.Stage)
		for _, w := range g.OracleWeights {
			if w.Market == m.Market {
				fmt.Fprintf(&b, "  oracle %-16s weight %d\n", w.Oracle, w.Weight)
			}
		}
	}
	fmt.Fprintf(&b, "\nSigned by all %d nodes. --json shows the whole payload.\n", len(g.Nodes))
	b.WriteString("This file verifies the receipts of its cluster. To run the cluster with this program: tallyvault migrate --help\n")
	return b.String()
}
