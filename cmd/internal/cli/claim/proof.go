package claim

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

func proofCommand() *cli.Command {
	return &cli.Command{
		Name: "proof", Usage: "write the proof of a claim, or a report for a period", ArgsUsage: "[CLAIM]",
		Description: `For a claim, writes NAME.html, which checks itself in a browser without a network, and NAME.json for
"receipt verify". Both lead from the signed readings to the bank reference. They show the IDs and
values of all meters, the notes of disputes and the company's bank account, and no customer's name.
The nodes seal that no receipt is missing. If too few do, the proof is written with a warning.

   tallyvault claim proof grant/sola/2026-11 --sample sola-sample.json \
      --out sola-2026-11
   tallyvault receipt verify sola-2026-11.json --genesis genesis.json

For a period, NAME is a folder. It gets the proof of each claim, and index.html with the totals of
each company and month. A claim without a verdict is listed there, and the command exits with status 1.

   tallyvault claim proof --from 2026-10 --until 2026-12 --out report
   tallyvault receipt verify report --genesis genesis.json`,
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "out", Usage: "`NAME` of the two files, without an extension, or of a report's folder"},
			sampleFlag("the proof includes it"), shell.KeyFlag("an admin, an auditor or the provider"), shell.TypedJSONFlag(),
		}, selectionFlags(), shell.ClusterFlags()),
		Before: shell.NeedsAnd(needsClaimOrPeriod, "out", "genesis"),
		Action: connectedToAll(func(r *run) error {
			if r.c.Args().Present() {
				return writeProof(r)
			}
			return writeReport(r)
		}),
	}
}

func needsClaimOrPeriod(c *cli.Context) error {
	hasPeriod := slices.ContainsFunc([]string{"month", "from", "until"}, c.IsSet)
	switch {
	case c.Args().Present() == hasPeriod:
		return shell.Usage("name a claim such as grant/sola/2026-11, or pass a period with --from and --until, but not both")
	case hasPeriod:
		return checkPeriod(c)
	case c.IsSet("payer") || c.IsSet("provider"):
		return shell.Usage("--payer and --provider select the claims of a period: omit them for one claim")
	}
	return checkNames(c)
}

func writeProof(r *run) error {
	c, err := r.claim(r.typedNames()[0])
	if err != nil {
		return err
	}
	if !c.HasVerdict() {
		return shell.WithAdvice(fmt.Errorf("claim %s has no verdict to prove yet", c.Name()), "%s", c.Sentence)
	}
	samples, _, err := r.samples([]string{c.Name()})
	if err != nil {
		return err
	}
	p, err := r.prove(c, samples)
	if err != nil {
		return err
	}
	name := strings.TrimSuffix(strings.TrimSuffix(r.c.String("out"), ".html"), ".json")
	if err := p.save(r.files(), name); err != nil {
		return err
	}
	r.say("Wrote %s.html and %[1]s.json: %s.\n", name, p.report.Summary(r.money))
	if p.report.Complete {
		r.say("%s\n", p.report.CompletenessWords())
	}
	r.sayHowToCheck(name+".json", p.verifier)
	r.warnOf(p)
	return shell.PrintIfJSON(r.c, writtenProof{File: name + ".json", Page: name + ".html", Stage: c.Stage, Report: p.report})
}

func (r *run) warnOf(p proven) {
	if p.unsealed != nil {
		shell.WarnOfInput(r.c, "the proof of %s is not sealed, so its readers see %q: %v.", p.stated.Name(), p.report.Extent(), p.unsealed)
	}
	if p.lostSample || p.report.LacksSample() {
		shell.WarnOfInput(r.c, "the proof of %s lacks a sample, to judge by its deduction or by the file that it replaced. Write it again with --sample.", p.stated.Name())
	} else if r.c.IsSet("sample") && len(p.report.Samples) == 0 {
		shell.WarnOfInput(r.c, "no --sample is of %s. If one was drawn, add its folder.", p.stated.Name())
	}
	for _, warning := range p.report.Warnings {
		r.say("%s\n", warning)
	}
	if p.stated.Stage != api.ClaimPaid && p.stated.Stage != api.ClaimClosed {
		shell.WarnOfInput(r.c, "the claim is not complete, so write the proof again later. %s", p.stated.Sentence)
	}
}

// sayHowToCheck prints the commands that check a proof offline. The genesis alone knows only the founding nodes.
// A page leaves the usual command out, since the proof shows it to its reader.
func (r *run) sayHowToCheck(path string, verifier *receipt.Verifier) {
	check := "Anybody can check them: tallyvault receipt verify " + phrase.Quote(path) + " --genesis genesis.json"
	switch {
	case len(verifier.History.Versions()) > 1:
		shell.Advise(r.c, "The committee has changed, so pass its chain on with them:", "tallyvault policy get --chain --out chain.json")
		r.say("%s --policy-chain chain.json\n", check)
	case !shell.InPage(r.c):
		r.say("%s\n", check)
	}
}

// A proven is the verified proof of a claim.
type proven struct {
	committee
	stated     api.Claim // by a node
	report     claimproof.Report
	file, page []byte
	unsealed   error // the cause, or nil
	lostSample bool  // the proof that it replaced had more
}

// prove downloads the evidence of a claim, has it sealed, and verifies it.
func (r *run) prove(c api.Claim, samples []*claim.Sample) (p proven, err error) {
	p.stated = c
	f := claimproof.New(c, samples)
	at, err := r.download(c, f)
	if err != nil {
		return p, fmt.Errorf("requesting the receipts of %s: %w", c.Name(), err)
	}
	keys := sync.OnceValues(r.committee) // after the evidence, so that they cover all of its checkpoints
	err = together(
		func() (err error) { p.committee, err = keys(); return err },
		func() error { p.unsealed = r.seal(c, f, at, keys); return r.c.Context.Err() },
	)
	if err != nil {
		return p, err
	}
	if p.file, err = json.Marshal(f); err != nil {
		return p, err
	}
	if p.report, err = claimproof.Verify(p.verifier, p.file); err != nil {
		advice := "Download it from the other nodes with --api URL for each, and report this one to its operator."
		return p, shell.WithAdvice(fmt.Errorf("the evidence does not verify: %w", err), "%s", advice)
	}
	if err := checkTransfers(c, p.report.Claim); err != nil {
		return p, err
	}
	p.page, err = explorer.Paper{
		Cluster: p.verifier.Genesis.Name, Claim: c.Name(), Proof: string(p.file), Symbol: r.money.Symbol, Digits: r.money.Decimals,
		Policy: string(p.policy),
		Known:  explorer.Known{Names: map[string]string{c.Payer: c.PayerDisplayName, c.Provider: c.ProviderDisplayName}},
	}.HTML()
	return p, err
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

// save writes the file and the page, unless one of them would replace something else.
func (p *proven) save(in userfiles.Store, name string) error {
	for _, ending := range []string{".json", ".html"} {
		old, err := replacedProof(in, name+ending, p.stated)
		if err != nil {
			return err
		}
		p.lostSample = p.lostSample || claimproof.SamplesIn(old) > len(p.report.Samples)
	}
	if err := in.Replace(name+".json", bytes.NewReader(p.file)); err != nil {
		return err
	}
	return in.Replace(name+".html", bytes.NewReader(p.page))
}

// replacedProof returns the earlier proof of a claim in a file, or nil. It refuses to overwrite anything else.
func replacedProof(in userfiles.Store, path string, c api.Claim) ([]byte, error) {
	old, err := userfiles.Read(in, path, claimproof.MaxFile)
	old = proofIn(old)
	if err == nil && !bytes.HasPrefix(old, fmt.Appendf(nil, `{"format":%q,"claim":%q`, claimproof.Format, c.Name())) {
		return nil, shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", path), "Choose another name with --out.")
	}
	return old, nil
}

// proofIn returns the proof inside a page, and any other file as it is.
func proofIn(file []byte) []byte {
	if inside, saved := explorer.ProofIn(file); saved {
		return inside
	}
	return file
}
