package claim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimreport"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// writeReport writes the proofs of a period into a folder, and then their page of totals.
func writeReport(r *run) error {
	l, err := r.listing()
	if err != nil {
		return err
	}
	heading := claimreport.Heading{Title: r.reportTitle(l.Claims), Names: map[string]string{}}
	var decided []api.Claim
	for _, c := range l.Claims {
		heading.Names[c.Provider] = c.ProviderDisplayName
		if c.HasVerdict() {
			decided = append(decided, c)
		} else {
			heading.LeftOut = append(heading.LeftOut, c.Name())
		}
	}
	if len(decided) == 0 {
		err := errors.New("this period has no claim with a verdict, as far as your key may read")
		return shell.WithAdvice(err, "This lists your claims: tallyvault claim list")
	}
	samples, _, err := r.samples(words.Each(l.Claims, api.Claim.Name))
	if err != nil {
		return err
	}
	if err := r.saveReport(r.c.String("out"), heading, decided, samples); err != nil {
		return err
	}
	if len(heading.LeftOut) > 0 {
		err := fmt.Errorf("the report omits %s without a verdict, and says so:\n%s", count(len(heading.LeftOut), "claim"), listed(heading.LeftOut))
		return shell.WithAdvice(err, "Write it again after the verdicts.")
	}
	return nil
}

// reportTitle names the company if there is only one: its own key reads no other.
func (r *run) reportTitle(claims []api.Claim) string {
	title := "Results"
	if companies := words.GroupBy(claims, func(c api.Claim) string { return c.Provider }); len(companies) == 1 {
		title += " of " + claims[0].Provider
	}
	if r.c.IsSet("payer") {
		title += " for " + r.c.String("payer")
	}
	if p := periodOf(r.c); p.From != p.Until {
		return title + " " + p.String()
	}
	return title + " in " + cmp.Or(r.c.String("month"), r.c.String("from"))
}

func (r *run) saveReport(dir string, heading claimreport.Heading, claims []api.Claim, samples []*claim.Sample) error {
	if err := checkFolder(r.files(), dir, claims); err != nil {
		return shell.WithAdvice(err, "Choose another folder with --out.")
	}
	proofs, verifier, err := r.saveProofs(dir, claims, samples)
	if err != nil {
		return err
	}
	report, err := claimreport.AddUp(proofs)
	if err != nil {
		return err
	}
	heading.Cluster = verifier.Genesis.Name
	page, err := report.Page(heading, r.money)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, claimreport.PageName)
	if err := r.files().Replace(path, bytes.NewReader(page)); err != nil {
		return err
	}
	r.say("Wrote %s, beside the proofs of %s.\n", path, report.Summary(r.money))
	r.sayHowToCheck(dir, verifier)
	return shell.PrintIfJSON(r.c, writtenReport{Dir: dir, Page: path, WithoutVerdict: append([]string{}, heading.LeftOut...), Report: report})
}

// saveProofs writes one proof after the other, since each can be large. It also returns the newest verifier.
func (r *run) saveProofs(dir string, claims []api.Claim, samples []*claim.Sample) (proofs []claimreport.Proof, verifier *receipt.Verifier, err error) {
	for _, c := range claims {
		p, err := r.prove(c, samples)
		if err != nil {
			return nil, nil, err
		}
		if err := r.files().MkdirAll(dir); err != nil {
			return nil, nil, err
		}
		if err := p.save(r.files(), filepath.Join(dir, claimreport.FileName(c.Name()))); err != nil {
			return nil, nil, err
		}
		r.say("%s: %s.\n", c.Name(), p.report.Summary(r.money))
		r.warnOf(p)
		proofs, verifier = append(proofs, claimreport.ProofOf(p.report)), p.verifier
	}
	return proofs, verifier, nil
}

// checkFolder refuses a folder in which the report would replace another page, or would stand beside other proofs or
// totals. A verifier adds up all proofs of a folder.
func checkFolder(in userfiles.Store, dir string, claims []api.Claim) error {
	names, _, err := claimreport.Files(in, dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	own := words.Each(claims, api.Claim.Name)
	for _, name := range names {
		if slices.Contains(own, claimreport.ClaimOfFile(name)) {
			continue // saving checks it
		}
		path := filepath.Join(dir, name)
		file, err := userfiles.Read(in, path, claimproof.MaxFile)
		if err != nil {
			return err
		}
		_, isTotals := explorer.ReportIn(file)
		if isTotals != (name == claimreport.PageName) || claimproof.Is(proofIn(file)) {
			return fmt.Errorf("%s exists already, and is no part of this report", path)
		}
	}
	return nil
}
