package claim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/customers"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// readCustomers reads the lists of --visits, which must have each claimed meter of some requests. Without any, it returns nil.
func (r *run) readCustomers(drafts []draft) (all customers.List, err error) {
	if !r.c.IsSet("visits") {
		return all, nil
	}
	claimed := map[string]bool{}
	for _, d := range drafts {
		for _, w := range d.rows {
			claimed[w.Meter] = true
		}
	}
	all = customers.List{}
	for _, path := range r.paths("visits") {
		list, err := r.readList(path, claimed)
		if err != nil {
			return nil, err
		}
		if twice := list.Differing(all); len(twice) > 0 {
			return nil, shell.WithAdvice(fmt.Errorf("%s: another list has other cells for %s", path, someOf(twice)), "Keep each meter in one list.")
		}
		maps.Copy(all, list)
	}
	return all, checkListed(drafts, all)
}

func (r *run) readList(path string, claimed map[string]bool) (customers.List, error) {
	if err := r.checkOutside(path, r.c.String("out")); err != nil {
		return nil, err
	}
	file, err := shell.ReadFile(r.c, path, maxSheet)
	if err != nil {
		return nil, err
	}
	list, err := customers.Read(file, claimed)
	if errors.Is(err, customers.ErrNoMeter) { // its company may claim nothing in this month or market
		shell.WarnOfInput(r.c, "%s: %v.", path, err)
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return list, nil
}

func checkListed(drafts []draft, list customers.List) error {
	var lines []string
	for _, d := range drafts {
		var missing []string
		for _, w := range d.rows.AboveZero() {
			if list[w.Meter] == nil {
				missing = append(missing, w.Meter)
			}
		}
		if len(missing) > 0 {
			lines = append(lines, d.claim.String()+": "+someOf(missing))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return shell.WithAdvice(fmt.Errorf("no list has a customer for these claimed meters:\n%s", listed(lines)),
		"Pass each company's whole list with --visits. Each row needs a filled cell beside its meter, and one column must name all meters and houses. "+
			"Format it as text, or a spreadsheet drops leading zeros. Nothing was requested.")
}

func someOf(meters []string) string {
	return strings.Join(words.FirstOf(meters, words.ShownProblems), ", ")
}

// checkOutside refuses a file with names of customers below one of some folders, or in one that has only samples.
func (r *run) checkOutside(path string, folders ...string) error {
	if shell.InPage(r.c) {
		return nil // a form keeps the samples apart
	}
	if hasOnlySamples(filepath.Dir(path)) {
		folders = append(folders, filepath.Dir(path))
	}
	for _, folder := range folders {
		if isBelow(path, folder) {
			err := fmt.Errorf("%s has names of customers, and the folder %s goes to the payer", path, folder)
			return shell.WithAdvice(err, "Keep the samples in a folder of their own.")
		}
	}
	return nil
}

// isBelow reports false for paths that cannot be examined. Reading or writing them fails anyway.
func isBelow(path, folder string) bool {
	outer, _ := os.Stat(folder)
	for inner, _ := filepath.Abs(path); inner != filepath.Dir(inner); inner = filepath.Dir(inner) {
		if parent, _ := os.Stat(filepath.Dir(inner)); os.SameFile(parent, outer) {
			return true
		}
	}
	return false
}

// hasOnlySamples ignores hidden files, which some systems add to each folder.
func hasOnlySamples(folder string) bool {
	entries, _ := os.ReadDir(folder) // a folder that cannot be listed is none of samples
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), ".") })
	isOther := func(e os.DirEntry) bool {
		if filepath.Ext(e.Name()) != ".json" {
			return true
		}
		_, err := sampling.ReadFile(userfiles.Disk{}, filepath.Join(folder, e.Name()))
		return err != nil
	}
	return len(entries) > 0 && !slices.ContainsFunc(entries, isOther)
}

// keepRequests records the units and the customers of some requests on this computer.
func (r *run) keepRequests(drafts []draft, list customers.List) error {
	store, err := r.store()
	if err != nil {
		return err
	}
	for _, d := range drafts {
		switch changed, err := store.KeepRequest(d.sample, d.rows, list); {
		case errors.Is(err, sampling.ErrDrawn):
			return shell.WithAdvice(err, "Omit --visits. The sheet has only a list from before the draw.")
		case err != nil && list != nil:
			return fmt.Errorf("keeping the list of customers: %w", err)
		case err != nil:
			shell.WarnOfInput(r.c, "the units of %s are not recorded for a deduction: %v.", d.claim, err)
		case list == nil && store.LacksList(d.sample):
			shell.WarnOfInput(r.c, "the request for %s has no list of customers, unlike an earlier one. Add --visits before the draw.", d)
		case len(changed) > 0:
			shell.WarnOfInput(r.c, "an earlier list for %s has other cells for %s.", d.claim, someOf(changed))
		}
	}
	if list != nil {
		r.say("The customers of %s are kept only on this computer, in %s.\n", count(len(list), "meter"), store.Dir)
	}
	return nil
}

// withVisits adds the columns for the visits to a sheet. It keeps the samples for "claim sign --deduct".
func (r *run) withVisits(s table.Sheet, samples []*claim.Sample) (table.Sheet, error) {
	store, err := r.store()
	if err != nil {
		return s, err
	}
	draws, err := store.Draws(samples)
	if err != nil {
		return s, err
	}
	var unlisted []string
	for _, d := range draws {
		_ = store.KeepDrawn(d.Sample) // without it, --deduct demands --sample
		if len(d.Customers) == 0 {
			unlisted = append(unlisted, d.Sample.Claim)
		}
	}
	var houses []customers.House
	if len(unlisted) < len(draws) {
		if err := r.checkOutside(r.c.String("out"), r.paths("sample")...); err != nil {
			return s, err
		}
		if houses, err = store.Houses(); err != nil {
			return s, err
		}
		r.say("The sheet has names of customers: do not pass it on.\n")
	}
	if len(unlisted) > 0 {
		slices.Sort(unlisted)
		r.say("This computer has no list of customers for a sample of %s.\n", someOf(slices.Compact(unlisted)))
	}
	s, marked := fund.WithVisits(s, draws, customers.Alike(houses))
	if marked > 0 {
		shell.WarnOfInput(r.c, "the column \"Looks like\" marks %s with the cells of another.", count(marked, "house"))
	}
	return s, nil
}

// sampled returns the draws for "claim sign". Only a deduction fails without them.
func (r *run) sampled(names []claim.Name) (fund.Sampled, error) {
	draws, err := r.draws(names)
	s := fund.Sampled{Draws: draws, Deduct: r.c.Bool("deduct")}
	switch {
	case err != nil && !s.Deduct:
		shell.CautionOfInput(r.c, "the sheet is not compared with its samples: %v.", err)
		return s, nil
	case err == nil && s.Deduct && len(draws) == 0:
		err = errors.New("--deduct needs a sample, and this computer keeps none for the claims of the sheet")
		return s, shell.WithAdvice(err, "Pass its file or folder with --sample. Nothing was signed.")
	}
	return s, err
}

// draws returns those of --sample, or else those that this computer keeps.
func (r *run) draws(names []claim.Name) ([]sampling.Draw, error) {
	claims := words.Each(names, claim.Name.String)
	samples, _, err := r.samples(claims)
	if err != nil {
		return nil, err
	}
	store, err := r.store()
	if err != nil {
		return nil, err
	}
	if len(samples) > 0 {
		return store.Draws(samples)
	}
	return store.Drawn(claims...)
}

// ownSamples returns the samples that a verifier has drawn on this computer for some claims, and adds their meters to drawn.
// Other people get none, since the sheet of a sample can name customers.
func (r *run) ownSamples(names []claim.Name, drawn map[string]bool) (samples []*claim.Sample, err error) {
	draws, err := r.draws(names)
	if err != nil || len(draws) == 0 {
		return nil, err
	}
	key, err := fetch(r, func(ctx context.Context) (api.Key, error) { return shell.KeyOwner(ctx, r.c, r.node) })
	if err != nil || key.Role != genesis.RoleOracle {
		return nil, err
	}
	for _, d := range draws {
		samples = append(samples, d.Sample)
		for _, meter := range d.Meters {
			drawn[d.Sample.Claim+"/"+meter] = true
		}
	}
	return samples, nil
}
