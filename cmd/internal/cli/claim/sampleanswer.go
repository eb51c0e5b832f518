package claim

import (
	"crypto"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// answer adds the payer's numbers to her requests. A folder can have those for other payers too.
func (r *run) answer(files []sampling.File, key crypto.Signer) error {
	own, open, err := r.ownRequests(files)
	if err != nil {
		return err
	}
	if len(own) < len(files) {
		r.say("Left to other payers: %s.\n", count(len(files)-len(own), "request"))
	}
	payer := claimOf(own[0]).Payer
	own = unanswered(own)
	store, err := r.store()
	if err != nil {
		return err
	}
	if !store.HasAnswers(payer) {
		r.say("This computer has no earlier answers of %s, so it cannot recognise a second draw. If you have answered on another one, "+
			"copy its records to %s. The folder KEY%s of an older release must lie beside %s.\n", payer, store.Dir, sampling.KeySuffix, store.Key)
	}
	step := screen.Review{Headline: "Answer " + count(len(own), "sample request"), Lead: "You add a random number. You answer once for the same readings."}
	if r.c.Bool("redraw") {
		step.Warn(screen.Warning{Text: "A SECOND DRAW is allowed, and the proof will name it.", Serious: true})
	}
	if err := confirmSamples(r.c, step, own); err != nil {
		return err
	}
	if err := eachSample(own, func(f sampling.File) error { return r.answerOne(f, open[claimOf(f)], store, key) }); err != nil {
		return err
	}
	if !shell.InPage(r.c) { // the form names the next step
		r.say("Send %s back to the verifier.\n", r.c.Args().First())
	}
	return nil
}

func unanswered(files []sampling.File) []sampling.File {
	return slices.DeleteFunc(slices.Clone(files), func(f sampling.File) bool { return f.Number != "" })
}

// ownRequests returns the files for the key's payer, and the open rows of those without an answer. Most folders have one
// payer, so it reads the rows of the first one while the key's owner is still unknown.
func (r *run) ownRequests(files []sampling.File) (own []sampling.File, open map[claim.Name]sampling.Rows, err error) {
	readFor := func(payer string) error {
		own = slices.DeleteFunc(slices.Clone(files), func(f sampling.File) bool { return claimOf(f).Payer != payer })
		rows, err := r.rows(slices.Compact(words.Each(unanswered(own), claimOf)))
		if err != nil {
			return err
		}
		open, err = r.openRows(rows)
		return err
	}
	first := claimOf(files[0]).Payer
	payer, err := r.signer(genesis.RolePayer, "answers a request", func() error { return readFor(first) })
	if payer != "" && payer != first {
		err = readFor(payer)
	}
	if len(own) == 0 {
		err = fmt.Errorf("the request is for payer %s, and this is the key of %s", first, payer)
	}
	return own, open, err
}

func (r *run) answerOne(f sampling.File, open sampling.Rows, store sampling.Store, key crypto.Signer) (err error) {
	if len(open) == 0 {
		return nothingToDraw("claim " + f.Claim + " has no open reading")
	}
	if !open.Allow(f.Sample) {
		err := fmt.Errorf("the request does not have the open readings of %s, or of one of its markets", f.Claim)
		return shell.WithAdvice(err, "Ask the verifier for a new one.")
	}
	var answered sampling.AnsweredError
	switch f.Sample, err = store.Answer(f.Sample, key, r.c.Bool("redraw")); {
	case errors.As(err, &answered):
		return shell.WithAdvice(err, "Send the verifier the first one again: %s", answered.Path)
	case errors.Is(err, sampling.ErrRedraw):
		return shell.WithAdvice(err, "Ask for the result of the first one. If the new readings need their own draw, add --redraw.")
	case err != nil:
		return err
	}
	g, _ := shell.OptionalGenesis(r.c) // the connection has read it
	verifier := words.Describer{Genesis: g}.Signer(f.Verifier.KeyID())
	r.say("Answered the request for %d of %s of %s, by %s.\n", f.Count, count(len(f.Readings), "meter"), f.Claim, verifier)
	if f.Earlier > 0 {
		r.say("  It is marked as draw %d.\n", f.Earlier+1)
	}
	return f.Save()
}

func nothingToDraw(cause string) error {
	return shell.WithAdvice(errors.New(cause), "A sample is drawn after the company's claim, and before the verdict.")
}

// openRows returns the rows of claims that have open readings. A payer may not read their commands, so one node
// is believed. If it lies, the proof shows that the sample has other readings than the settlements.
func (r *run) openRows(rows map[claim.Name][]api.ClaimRow) (map[claim.Name]sampling.Rows, error) {
	byMarket, last := selectedMeters(rows, sampling.MayBeOpen)
	lists, err := readEach(r, byMarket.keys(), func(market string) ([]api.Reading, error) {
		return readSome(r, api.GetReadings, url.Values{"market": {market}}, narrow.ByMeters(byMarket[market], through(last))...)
	})
	if err != nil {
		return nil, err
	}
	readings := claimcheck.ByMeter(slices.Concat(lists...))
	open := map[claim.Name]sampling.Rows{}
	for n, list := range rows {
		open[n] = sampling.OpenRows(n.Month, list, readings)
	}
	return open, nil
}
