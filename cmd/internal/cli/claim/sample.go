package claim

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/claimproof"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/api"
)

func sampleCommand() *cli.Command {
	return &cli.Command{
		Name: "sample", Usage: "draw the meters to visit, so that nobody can steer the choice", ArgsUsage: "CLAIM|FILE",
		Description: `The verifier requests a sample of a claim's open rows, and sends the file to the fund:

   tallyvault claim sample grant/sola/2026-11 --count 30 --out sola-sample.json --key vera.key

The fund adds a random number with the payer's key, and sends the file back. Then the verifier
runs the same command with her key, which reveals her secret and prints the meters:

   tallyvault claim sample sola-sample.json --key grant.key

For a complete file, anybody can draw the sample again, without a key or a network. The payer
keeps her answers in a folder beside her key. She answers once for the same readings. If they have
changed, she can answer with --redraw, and the proof says so.`,
		Flags: append([]cli.Flag{
			&cli.IntFlag{Name: "count", Usage: "`NUMBER` of meters to draw"}, shell.OutFlag("the request"), shell.KeyFlag("the verifier or the payer"),
			&cli.BoolFlag{Name: "redraw", Usage: "as the payer, allow another draw for a claim whose readings have changed"},
		}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(func(c *cli.Context) error {
			if _, err := claim.ParseName(c.Args().First()); err == nil || c.IsSet("count") || c.IsSet("out") {
				return cmp.Or(checkNames(c), shell.RequireFlags(c, "count", "out", "key", "genesis"))
			}
			return nil
		}),
		Action: sample,
	}
}

func sampleFlag(purpose string) cli.Flag {
	return &cli.StringSliceFlag{Name: "sample", Usage: "`FILE` from \"claim sample\", repeatable: " + purpose}
}

func readSample(path string) (*claim.Sample, error) {
	file, err := limited.ReadFile(path, maxSheet)
	if err != nil {
		return nil, err
	}
	s := new(claim.Sample)
	if err := json.Unmarshal(file, s); err != nil {
		return nil, fmt.Errorf("%s is no sample: %w", path, smallfile.NameKind(err, file))
	}
	if err := s.Check(); err != nil {
		return nil, shell.WithAdvice(fmt.Errorf("%s: %w", path, err), "Ask its sender for the original file.")
	}
	return s, nil
}

func fileOf(s *claim.Sample) *bytes.Reader {
	text, _ := json.MarshalIndent(s, "", " ") // it has only texts and a number
	return bytes.NewReader(append(text, '\n'))
}

// samples returns those of --sample, which must be of some claims, and their meters as CLAIM/METER.
func (r *run) samples(claims []string) (list []*claim.Sample, drawn map[string]bool, err error) {
	list, drawn = []*claim.Sample{}, map[string]bool{}
	for _, path := range r.c.StringSlice("sample") {
		s, err := readSample(path)
		if err != nil {
			return nil, nil, err
		}
		meters, err := s.Draw()
		if !slices.Contains(claims, s.Claim) {
			err = fmt.Errorf("it is of another claim, %s", s.Claim)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", path, err)
		}
		for _, meter := range meters {
			drawn[s.Claim+"/"+meter] = true
		}
		list = append(list, s)
	}
	return list, drawn, nil
}

func sample(c *cli.Context) error {
	if c.IsSet("count") {
		return connected(request)(c)
	}
	path := c.Args().First()
	s, err := readSample(path)
	if err == nil && s.Secret == "" {
		err = shell.RequireFlags(c, "key")
	}
	switch {
	case err != nil:
		return err
	case s.Number == "":
		return connected(func(r *run) error { return r.answer(s) })(c)
	case s.Secret == "":
		key, err := shell.SigningKey(c)
		if err != nil || s.Payer.KeyID() == key.ID() {
			return cmp.Or(err, shell.Prosef(c, "%s has your answer. Send it to the verifier.\n", path))
		}
		if err := s.Reveal(key); err != nil {
			return err
		}
		if err := printDraw(c, s); err != nil {
			return err
		}
		return smallfile.Replace(path, fileOf(s), 0o644)
	}
	return printDraw(c, s)
}

func printDraw(c *cli.Context, s *claim.Sample) error {
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	d, err := claimproof.Draw(cmp.Or(g, &genesis.Signed{}), s)
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "Claim %s: %s\n", s.Claim, d.Words(words.Describer{Genesis: g}))
	return shell.Printf(c, "%s\n", strings.Join(d.Meters, "\n"))
}

// identities returns those of a claim's open readings, by meter. A payer may not read their commands, so one node
// is believed. If it lies, the proof shows that the sample has other readings than the settlements.
func (r *run) identities(n claim.Name) (map[string][]string, error) {
	rows, err := r.rows([]claim.Name{n})
	if err != nil {
		return nil, err
	}
	byMarket := meterSet{}
	own := map[string]bool{}
	for _, w := range rows[n] {
		if isVerified(w) || w.Stage == api.ClaimReturned { // the readings of a returned row may be open too
			byMarket.add(w.Market, w.Meter)
			own[w.Meter] = true
		}
	}
	lists, err := readEach(r, byMarket.keys(), func(market string) ([]api.Reading, error) {
		return readSome(r, api.GetReadings, url.Values{"market": {market}}, narrow.ByMeters(byMarket[market], through(n.Month))...)
	})
	if err != nil {
		return nil, err
	}
	open := slices.Concat(lists...)
	slices.SortFunc(open, func(a, b api.Reading) int { return cmp.Compare(a.MeasuredAt, b.MeasuredAt) })
	ids := map[string][]string{}
	for _, one := range open {
		if own[one.Meter] && claim.MonthOf(one.MeasuredAt) == n.Month {
			ids[one.Meter] = append(ids[one.Meter], one.Identity)
		}
	}
	if len(ids) == 0 {
		return nil, shell.WithAdvice(fmt.Errorf("claim %s has no open reading", n), "A sample is drawn after the company's claim, and before the verdict.")
	}
	return ids, nil
}

func request(r *run) error {
	n, _ := claim.ParseName(r.c.Args().First()) // checkNames has accepted it
	var ids map[string][]string
	_, err := r.signer(genesis.RoleOracle, "requests a sample", func() (err error) {
		ids, err = r.identities(n)
		return err
	})
	if err != nil {
		return err
	}
	key, err := shell.SigningKey(r.c)
	if err != nil {
		return err
	}
	if size := r.c.Int("count"); size < 1 || size > len(ids) {
		return shell.Usage("--count %d: claim %s has %s", size, n, count(len(ids), "open row"))
	}
	s, err := claim.NewSample(key, n, ids, r.c.Int("count"))
	if err != nil {
		return err
	}
	if err := shell.WriteOutputFrom(r.c, fileOf(s)); err != nil {
		return err
	}
	r.say("Send it to %s, who answers with: tallyvault claim sample FILE --key PAYERS_KEY\n", n.Payer)
	return nil
}

// answer adds the payer's number to a request for the open readings.
func (r *run) answer(s *claim.Sample) error {
	n, _ := claim.ParseName(s.Claim) // readSample has checked it
	var ids map[string][]string
	payer, err := r.signer(genesis.RolePayer, "answers a request", func() (err error) {
		ids, err = r.identities(n)
		return err
	})
	if payer != "" && payer != n.Payer {
		return fmt.Errorf("the request is for payer %s, and this is the key of %s", n.Payer, payer)
	}
	if err != nil {
		return err
	}
	key, err := shell.SigningKey(r.c)
	if err != nil {
		return err
	}
	if (&claim.Sample{Readings: ids}).ReadingsHash() != s.ReadingsHash() {
		return shell.WithAdvice(fmt.Errorf("the request does not have the open readings of %s", n), "Ask the verifier for a new one.")
	}
	if s, err = r.keptAnswer(s, key); err != nil {
		return err
	}
	g, _ := shell.OptionalGenesis(r.c) // the connection has read it
	r.say("Answered the request for %d of %s of %s, by %s.\nSend %s back to the verifier.\n", s.Count, count(len(s.Readings), "meter"), n, words.Describer{Genesis: g}.Signer(s.Verifier.KeyID()), r.c.Args().First())
	return smallfile.Replace(r.c.Args().First(), fileOf(s), 0o644)
}

// keptAnswer returns the answer to a request, after it is stored beside the key. A second answer would let the verifier
// choose between two samples, and the same number for another request would let her search for a secret that suits her.
func (r *run) keptAnswer(s *claim.Sample, key crypto.Signer) (*claim.Sample, error) {
	folder := filepath.Join(r.c.String("key")+".samples", s.Claim)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return nil, err
	}
	path := filepath.Join(folder, s.ReadingsHash()[:16]+".json")
	if kept, err := readSample(path); !errors.Is(err, fs.ErrNotExist) {
		if err == nil && kept.Verifier != s.Verifier {
			err = shell.WithAdvice(errors.New("you have answered another request for these readings, and a second answer would let the verifier choose"), "Send her the first one again: %s", path)
		}
		return kept, err
	}
	earlier, err := os.ReadDir(folder)
	if err != nil || len(earlier) > 0 && !r.c.Bool("redraw") {
		return nil, cmp.Or(err, shell.WithAdvice(fmt.Errorf("you have answered for %s before, and its readings have changed since. That can be a way to escape the first sample", s.Claim),
			"Ask for the result of the first one. If the new readings need their own draw, add --redraw."))
	}
	var number [32]byte
	_, _ = rand.Read(number[:]) // never fails
	if err := s.Answer(key, number, len(earlier)); err != nil {
		return nil, err
	}
	return s, smallfile.Create(path, fileOf(s))
}
