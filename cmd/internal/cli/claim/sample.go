package claim

import (
	"cmp"
	"crypto"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
)

func sampleCommand() *cli.Command {
	return &cli.Command{
		Name: "sample", Usage: "draw a verifiably random sample of meters to visit", ArgsUsage: "[CLAIM|FILE|FOLDER]",
		Description: `The verifier requests a sample for each claim and market of a month, and sends the folder to the
fund. Rows of zero are excluded. The customer lists stay on the verifier's computer, for
"claim sheet":

   tallyvault claim sample --month 2026-11 --count 20 --visits sola.xlsx \
      --out samples

The fund answers by adding random numbers with the payer's key, and sends the folder back. The
verifier then runs the same command with their own key, which reveals their secrets and prints
the drawn meters:

   tallyvault claim sample samples --key grant.key

The sample of a single claim is one file, which goes through the same steps:

   tallyvault claim sample grant/sola/2026-11 --count 30 \
      --out sola-sample.json --key vera.key

Anybody can reproduce the draw of a complete sample, without a key or a network. The payer's
computer records its answers, and answers only once for the same readings. Another request
with one of their meters needs --redraw, and the proof reports that.`,
		Flags: append([]cli.Flag{
			&cli.IntFlag{Name: "count", Usage: "`NUMBER` of meters to draw for each request"}, monthFlag(),
			&cli.StringFlag{Name: "market", Usage: "draw only from the rows of this `MARKET`"},
			&cli.BoolFlag{Name: "all-rows", Usage: "draw from rows of zero too; a payer with an older release needs that"},
			&cli.StringSliceFlag{Name: "visits", KeepSpace: true, Usage: "xlsx or CSV `FILE` with a company's customers, one row for each claimed meter; repeatable"},
			shell.OutFlag("the request, or the folder of a month"), shell.KeyFlag("the verifier or the payer"),
			&cli.BoolFlag{Name: "redraw", Usage: "allow another draw for meters that took part in one"}, shell.TypedJSONFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(checkSample),
		Action: sample,
	}
}

func checkSample(c *cli.Context) error {
	_, err := claim.ParseName(c.Args().First())
	switch {
	case !c.Args().Present() && !c.IsSet("month"), c.Args().Present() && shell.IsTyped(c, "month"):
		return shell.Usage("pass either --month, a claim such as grant/sola/2026-11, or the file or folder of a request")
	case err == nil || !c.Args().Present() || c.IsSet("count") || c.IsSet("out"):
		return cmp.Or(checkNames(c), shell.RequireFlags(c, "count", "out", "key", "genesis"))
	case c.IsSet("visits") || c.IsSet("all-rows") || shell.IsTyped(c, "market"):
		return shell.Usage("--visits, --market and --all-rows belong to the request, which takes a claim or --month")
	}
	return nil
}

// sample takes the next step of each sample that the key can take.
func sample(c *cli.Context) error {
	if c.IsSet("count") {
		if err := connected(request)(c); err != nil || c.Args().Present() && !shell.WritesFile(c) { // a request is JSON itself
			return err
		}
		return printSamplesIn(c, c.String("out"))
	}
	files, _, err := readSamples(shell.Files(c), c.Args().First())
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(files, func(f sampling.File) bool { return f.Secret == "" }) {
		if err := eachSample(files, func(f sampling.File) error { return printDraw(c, f.Sample) }); err != nil {
			return err
		}
		return printSamples(c, files)
	}
	if err := continueSamples(c, files); err != nil {
		return err
	}
	return printSamplesIn(c, c.Args().First())
}

// continueSamples takes the step that belongs to --key: the payer answers the requests, and the verifier draws.
func continueSamples(c *cli.Context, files []sampling.File) error {
	if err := shell.RequireFlags(c, "key"); err != nil {
		return err
	}
	key, err := shell.SigningKey(c)
	if err != nil {
		return err
	}
	switch {
	case slices.ContainsFunc(files, func(f sampling.File) bool { return f.Verifier.KeyID() == key.ID() }):
	case slices.ContainsFunc(files, func(f sampling.File) bool { return f.Number == "" }):
		return connected(func(r *run) error { return r.answer(files, key) })(c)
	case slices.ContainsFunc(files, func(f sampling.File) bool { return f.Payer.KeyID() == key.ID() }):
		if c.Bool("json") {
			return nil
		}
		return shell.Prosef(c, "%s has your answer. Send it to the verifier.\n", c.Args().First())
	}
	cannotDraw := func(f sampling.File) bool { return f.Number == "" || f.Verifier.KeyID() != key.ID() }
	if answered := slices.DeleteFunc(slices.Clone(files), cannotDraw); len(answered) > 0 {
		step := screen.Review{Headline: "Draw " + count(len(answered), "sample"), Lead: "This reveals your secrets. A list of customers cannot be changed afterwards."}
		if err := confirmSamples(c, step, answered); err != nil {
			return err
		}
	}
	return eachSample(files, func(f sampling.File) error { return reveal(c, f, key) })
}

// confirmSamples asks on a page before the key takes a step of some samples.
func confirmSamples(c *cli.Context, step screen.Review, files []sampling.File) error {
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	facts := words.Each(files, func(f sampling.File) screen.Fact {
		first := strings.Join(words.FirstOf(slices.Sorted(maps.Keys(f.Readings)), 1), " ")
		verifier := words.Describer{Genesis: g}.Signer(f.Verifier.KeyID())
		text := fmt.Sprintf("%d of %s of %s (%s), requested by %s", f.Count, count(len(f.Readings), "meter"), f.Claim, words.Line(first), verifier)
		return screen.Fact{Label: "Sample", Value: text}
	})
	step.Signed = []screen.Section{{Facts: facts}}
	return shell.ConfirmInPage(c, step)
}

// eachSample takes a step for all files, also after one has failed.
func eachSample(files []sampling.File, step func(sampling.File) error) error {
	if len(files) == 1 {
		return step(files[0])
	}
	var failures []string
	for _, f := range files {
		if err := step(f); err != nil {
			failures = append(failures, strings.TrimSpace(fmt.Sprintf("%s: %v. %s", f.Path, err, shell.NextStep(err))))
		}
	}
	if len(failures) > 0 {
		return fmt.Errorf("%d of %s failed:\n%s", len(failures), count(len(files), "sample"), listed(failures))
	}
	return nil
}

// reveal adds the verifier's secret. It records the draw before anybody sees it, which fixes the list of customers.
func reveal(c *cli.Context, f sampling.File, key crypto.Signer) error {
	switch {
	case f.Secret != "":
		return printDraw(c, f.Sample)
	case f.Number == "":
		return shell.WithAdvice(errors.New("it has no answer yet, and only the payer answers a request"), "Send it to %s.", claimOf(f).Payer)
	}
	if err := f.Reveal(key); err != nil {
		return err
	}
	if _, err := drawOf(c, f.Sample); err != nil {
		return err
	}
	if store, found := sampling.StoreOf(recordsRoot(c), f.Sample); found {
		if err := store.KeepDrawn(f.Sample); err != nil {
			return fmt.Errorf("recording the draw: %w", err)
		}
	}
	if err := printDraw(c, f.Sample); err != nil {
		return err
	}
	return f.Save()
}

// drawOf draws a sample, and checks its keys if there is a genesis.
func drawOf(c *cli.Context, s *claim.Sample) (claimproof.Drawn, error) {
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return claimproof.Drawn{}, err
	}
	return claimproof.Draw(cmp.Or(g, &genesis.Signed{}), s)
}

func printDraw(c *cli.Context, s *claim.Sample) error {
	d, err := drawOf(c, s)
	if err != nil {
		return err
	}
	g, _ := shell.OptionalGenesis(c) // drawOf has read it
	shell.PrintMessage(c, "Claim %s: %s\n", s.Claim, d.Words(words.Describer{Genesis: g}))
	if c.Bool("json") {
		return nil // the result has the meters of all samples
	}
	return shell.Printf(c, "%s\n", strings.Join(d.Meters, "\n"))
}
