package claim

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/claimproof"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

func proofCommand() *cli.Command {
	return &cli.Command{
		Name: "proof", Usage: "write the proof of a claim, as a page and as a file", ArgsUsage: "CLAIM",
		Description: `Writes NAME.html, which checks itself in a browser without a network, and NAME.json for
"receipt verify". Both lead from the signed readings to the bank reference. They show the ids and
values of all meters, the notes of disputes and the company's bank account, and no customer's name.

   tallyvault claim proof grant/sola/2026-11 --sample sola-sample.json --out sola-2026-11
   tallyvault receipt verify sola-2026-11.json --genesis genesis.json`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "out", Usage: "`NAME` of the two files, without an ending"}, sampleFlag("the proof includes it"),
			shell.KeyFlag("an admin, an auditor or the provider"),
		}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(checkNames, "out", "genesis"),
		Action: connected(writeProof),
	}
}

func writeProof(r *run) error {
	claims, err := r.claims()
	if err != nil {
		return err
	}
	c := claims[0]
	if c.Amounts.Open == c.Amounts.Claimed && c.Stage == api.ClaimVerifying || c.Returned == c.Rows {
		return shell.WithAdvice(fmt.Errorf("claim %s has no verdict to prove yet", c.Name()), "%s", c.Sentence)
	}
	file, err := r.evidence(c)
	if err != nil {
		return err
	}
	verifier, policy, err := r.committee() // after the evidence, so that it covers all of its checkpoints
	if err != nil {
		return err
	}
	report, page, err := r.prove(c, file, verifier, policy)
	if err != nil {
		return err
	}
	name := strings.TrimSuffix(strings.TrimSuffix(r.c.String("out"), ".html"), ".json")
	if err := saveProof(name, c, file, page); err != nil {
		return err
	}
	r.say("Wrote %s.html and %[1]s.json: %s.\n%s\n", name, report.Summary(r.money), howToCheck(name+".json", verifier))
	if c.Stage != api.ClaimPaid && c.Stage != api.ClaimClosed {
		r.say("warning: the claim is not complete, so write the proof again later. %s\n", c.Sentence)
	}
	return nil
}

// howToCheck returns the commands that check a proof offline. The genesis alone knows only the founding nodes.
func howToCheck(path string, verifier *receipt.Verifier) string {
	check := "Anybody can check them: tallyvault receipt verify " + phrase.Quote(path) + " --genesis genesis.json"
	if len(verifier.History.Versions()) == 1 {
		return check
	}
	return "The committee has changed, so pass its chain on with them: tallyvault policy get --chain --out chain.json\n" +
		check + " --policy-chain chain.json"
}

// committee reads the keys that cosign, as a verifier and as the trust policy for a page.
func (r *run) committee() (verifier *receipt.Verifier, policy []byte, err error) {
	err = together(
		func() (err error) { verifier, err = fetch(r, r.node.Verifier); return err },
		func() (err error) { policy, err = fetch(r, r.node.Policy); return err },
	)
	return verifier, policy, err
}

// prove verifies the evidence of a claim, and returns its facts and its page.
func (r *run) prove(c api.Claim, file []byte, verifier *receipt.Verifier, policy []byte) (report claimproof.Report, page []byte, err error) {
	if report, err = claimproof.Verify(verifier, file); err != nil {
		advice := "Download it from another node with --api URL, and report this one to its operator."
		return report, nil, shell.WithAdvice(fmt.Errorf("the evidence does not verify: %w", err), "%s", advice)
	}
	if err := checkTransfers(c, report.Claim); err != nil {
		return report, nil, err
	}
	page, err = explorer.Paper{
		Cluster: verifier.Genesis.Name, Claim: c.Name(), Proof: string(file), Symbol: r.money.Symbol, Digits: r.money.Decimals,
		Policy: string(policy),
		Known:  explorer.Known{Names: map[string]string{c.Payer: c.PayerDisplayName, c.Provider: c.ProviderDisplayName}},
	}.HTML()
	return report, page, err
}

// checkTransfers refuses a proof that lacks a transfer of its claim, or the return of one.
func checkTransfers(stated, proven api.Claim) error {
	switch {
	case len(proven.Transfers()) < len(stated.Transfers()):
		err := fmt.Errorf("your key may not read the bank transfers of %s", stated.Provider)
		return shell.WithAdvice(err, "Use the key of an admin, an auditor or the provider.")
	case len(proven.Returns) < len(stated.Returns):
		return shell.WithAdvice(errors.New("the evidence lacks a transfer that came back"), "Download it from an upgraded node with --api URL.")
	}
	return nil
}

// saveProof writes the file and the page, unless one of them would replace something else.
func saveProof(name string, c api.Claim, file, page []byte) error {
	for _, ending := range []string{".json", ".html"} {
		if err := checkReplaceable(name+ending, c); err != nil {
			return err
		}
	}
	if err := smallfile.Replace(name+".json", bytes.NewReader(file), 0o644); err != nil {
		return err
	}
	return smallfile.Replace(name+".html", bytes.NewReader(page), 0o644)
}

// checkReplaceable refuses to overwrite anything but an earlier proof of the same claim.
func checkReplaceable(path string, c api.Claim) error {
	old, err := limited.ReadFile(path, claimproof.MaxFile)
	if inside, saved := explorer.ProofIn(old); saved {
		old = inside
	}
	if err == nil && !bytes.HasPrefix(old, fmt.Appendf(nil, `{"format":%q,"claim":%q`, claimproof.Format, c.Name())) {
		return shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", path), "Give another name with --out.")
	}
	return nil
}

// evidence downloads the proof of a claim, with each command once.
func (r *run) evidence(c api.Claim) (_ []byte, err error) {
	f := claimproof.File{Format: claimproof.Format, Claim: c.Name(), Units: map[string]string{}}
	if f.Samples, _, err = r.samples([]string{c.Name()}); err != nil {
		return nil, err
	}
	for _, one := range c.Results {
		f.Units[one.Market] = one.Unit
	}
	bar, seen, receipts := shell.NewProgressOf(r.c, "receipts"), map[string]bool{}, uint64(0)
	defer bar.End()
	for query := (url.Values{"more": {"true"}}); ; {
		page, err := read(r, routeOf(api.GetClaimEvidence, nameOf(c)), query)
		if query.Has("more") && client.IsCode(err, string(fsm.MalformedPayload)) { // a node of v1.1.1 has no further receipts
			query.Del("more")
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("requesting the receipts of %s: %w", c.Name(), err)
		}
		if len(page.Bundle.Leaves) > 0 {
			f.Bundles = append(f.Bundles, page.Bundle)
		}
		if page.More != nil {
			f.More = append(f.More, *page.More)
		}
		receipts += uint64(len(page.Bundle.Leaves))
		bar.Show(receipts, max(receipts, 2*uint64(c.Rows)))
		for _, signed := range page.Commands {
			if !seen[signed.Signed.Payload] {
				f.Commands, seen[signed.Signed.Payload] = append(f.Commands, signed), true
			}
		}
		for _, one := range page.Readings {
			f.Readings = append(f.Readings, receipt.ReadingText{Command: one.Command, Position: one.Position, Text: one.Text})
		}
		if page.Next == "" || page.Next == query.Get("after") {
			return json.Marshal(f)
		}
		query.Set("after", page.Next)
	}
}
