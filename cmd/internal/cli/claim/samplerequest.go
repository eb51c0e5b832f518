package claim

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/filename"
)

// A draft is a request for a sample before it is written.
type draft struct {
	claim  claim.Name
	rows   sampling.Rows
	count  int // of the meters to draw
	sample *claim.Sample
}

// request writes the verifier's requests. It records their rows first, so no draw lacks its record.
func request(r *run) error {
	if r.c.Int("count") < 1 {
		return shell.Usage("--count %d: draw at least one meter", r.c.Int("count"))
	}
	var drafts []draft
	_, err := r.signer(genesis.RoleOracle, "requests a sample", func() (err error) {
		drafts, err = r.drafts()
		return err
	})
	if err != nil {
		return err
	}
	list, err := r.readCustomers(drafts)
	if err != nil {
		return err
	}
	var facts []screen.Fact
	for i, d := range drafts {
		drafts[i].count = min(r.c.Int("count"), len(d.rows))
		facts = append(facts, screen.Fact{Label: "Sample", Value: drafts[i].String()})
	}
	step := screen.Review{Headline: "Request " + count(len(drafts), "sample"), Signed: []screen.Section{{Facts: facts}}}
	if err := shell.ConfirmInPage(r.c, step); err != nil {
		return err
	}
	key, err := shell.SigningKey(r.c)
	if err != nil {
		return err
	}
	for i, d := range drafts {
		if drafts[i].sample, err = claim.NewSample(key, d.claim, d.rows.Readings(), d.count); err != nil {
			return err
		}
	}
	if err := r.keepRequests(drafts, list); err != nil {
		return err
	}
	if !r.c.Args().Present() {
		return r.writeFolder(drafts)
	}
	return r.writeRequest(drafts[0])
}

// drafts selects the rows of each request.
func (r *run) drafts() (drafts []draft, err error) {
	names, a, err := r.namedRows()
	if err != nil {
		return nil, err
	}
	open, err := r.openRows(a.Rows)
	if err != nil {
		return nil, err
	}
	if r.c.Args().Present() {
		return r.draftOfClaim(names[0], open[names[0]].In(r.market()))
	}
	for _, n := range names {
		rows := open[n].In(r.market())
		if !r.c.Bool("all-rows") {
			rows = rows.AboveZero()
		}
		if len(rows) == 0 {
			r.say("Claim %s has no open row to draw%s.\n", n, r.inMarket())
		}
		for _, market := range rows.Markets() {
			drafts = append(drafts, draft{claim: n, rows: rows.In(market)})
		}
	}
	if len(drafts) == 0 {
		return nil, nothingToDraw("no claim of " + r.c.String("month") + " has a row to draw" + r.inMarket())
	}
	return drafts, nil
}

// market returns the typed --market. One from the environment is meant for other commands, and would hide rows from the draw.
func (r *run) market() string {
	if !shell.IsTyped(r.c, "market") {
		return ""
	}
	return r.c.String("market")
}

func (r *run) inMarket() string {
	if market := r.market(); market != "" {
		return fmt.Sprintf(" in market %.70q", market)
	}
	return ""
}

// draftOfClaim returns the one request for a named claim. It has rows of zero if there are no others.
func (r *run) draftOfClaim(n claim.Name, rows sampling.Rows) ([]draft, error) {
	switch size := r.c.Int("count"); {
	case len(rows) == 0:
		return nil, nothingToDraw("claim " + n.String() + " has no open reading" + r.inMarket())
	case size > len(rows):
		return nil, shell.Usage("--count %d: claim %s has %s%s", size, n, count(len(rows), "open row"), r.inMarket())
	case len(rows.AboveZero()) == 0:
		shell.WarnOfInput(r.c, "all open rows of %s%s are zero, so no visit can fail.", n, r.inMarket())
	case !r.c.Bool("all-rows"):
		rows = rows.AboveZero()
	}
	return []draft{{claim: n, rows: rows}}, nil
}

func (d draft) String() string {
	return fmt.Sprintf("%d of %s of %s in %s", d.count, count(len(d.rows), "row"), d.claim, phrase.List(d.rows.Markets(), "and"))
}

func (r *run) writeRequest(d draft) error {
	if path := r.c.String("out"); r.hasRequest(path, d.sample) {
		r.say("%s has this request already.\n", path)
	} else if err := shell.WriteOutputFrom(r.c, sampling.Text(d.sample)); err != nil {
		return err
	}
	r.say("Requested %s.\nSend it to %s, who answers with: tallyvault claim sample FILE --key PAYERS_KEY\n", d, d.claim.Payer)
	return nil
}

func (r *run) hasRequest(path string, s *claim.Sample) bool {
	if info, err := r.files().Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := sampling.ReadFile(r.files(), path)
	return err == nil && f.Verifier == s.Verifier
}

// writeFolder adds the requests that the folder of a month lacks.
func (r *run) writeFolder(drafts []draft) error {
	folder := r.c.String("out")
	if err := r.files().MkdirAll(folder); err != nil {
		return shell.WithAdvice(err, "With --month, pass a folder as --out.")
	}
	present, err := sampling.ReadFolder(r.files(), folder)
	if err != nil {
		return err
	}
	var payers []string
	for _, d := range drafts {
		if err := r.addRequest(folder, present, d); err != nil {
			return err
		}
		payers = append(payers, d.claim.Payer)
	}
	if shell.InPage(r.c) {
		return nil // the form names the next steps
	}
	slices.Sort(payers)
	r.say("Send the folder to %s, for an answer with: tallyvault claim sample %s --key PAYERS_KEY\n", phrase.List(slices.Compact(payers), "and"), phrase.Quote(folder))
	r.say("Then run that command with your key, and write the sheet for the visits: tallyvault claim sheet --month %s --sample %s --out check.xlsx\n",
		phrase.Quote(r.c.String("month")), phrase.Quote(folder))
	return nil
}

// addRequest writes a request into a folder. It replaces one for the same meters only while that has no answer.
func (r *run) addRequest(folder string, present []sampling.File, d draft) error {
	if i := slices.IndexFunc(present, func(f sampling.File) bool { return f.Verifier == d.sample.Verifier }); i >= 0 {
		r.say("%s has the request for %s already.\n", present[i].Path, d)
		return nil
	}
	name := fmt.Sprintf("%s-%s-%s-%.8s.json", filename.OfID(d.claim.Provider), d.claim.Month, d.rows[0].Market, d.sample.Commitment)
	path := filepath.Join(folder, name)
	for _, f := range present {
		switch {
		case !f.Overlaps(d.sample):
		case f.Number == "":
			path = f.Path
		case f.ReadingsHash() == d.sample.ReadingsHash():
			shell.WarnOfInput(r.c, "%s stays as it is, with a count of %d: the payer answers once for the same readings.", f.Path, f.Count)
			return nil
		case !r.c.Bool("redraw"):
			shell.WarnOfInput(r.c, "%s has its answer, and stays, although its rows have changed. --redraw adds a second draw.", f.Path)
			return nil
		}
	}
	r.say("Requested %s.\n", d)
	return sampling.File{Sample: d.sample, In: r.files(), Path: path}.Save()
}
