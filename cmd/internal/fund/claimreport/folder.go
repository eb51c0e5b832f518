package claimreport

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// PageName is the file of the totals in a report's folder.
const PageName = "index.html"

// FileName returns the name of a claim's proof in the folder, without an ending. No id has a plus.
func FileName(claim string) string { return strings.ReplaceAll(claim, "/", "+") }

// ClaimOfFile returns the claim whose proof has a name in the folder, or "".
func ClaimOfFile(file string) string {
	name, err := claim.ParseName(strings.ReplaceAll(strings.TrimSuffix(file, filepath.Ext(file)), "+", "/"))
	if err != nil {
		return ""
	}
	return name.String()
}

// Files returns the names in a folder that can be parts of a report, and the others. It leaves out hidden files, which
// some systems add to a copy.
func Files(in userfiles.Store, dir string) (names, others []string, err error) {
	entries, err := in.ReadDir(dir)
	for _, e := range entries {
		switch ending := strings.ToLower(filepath.Ext(e.Name())); {
		case strings.HasPrefix(e.Name(), "."):
		case e.IsDir(), ending != ".json" && ending != ".html":
			others = append(others, e.Name())
		default:
			names = append(names, e.Name())
		}
	}
	return names, others, err
}

// ErrNoReport means that a folder has neither the proof of a claim nor a page of totals.
var ErrNoReport = errors.New("the folder has no proof of a claim")

// Folder is a verified report.
type Folder struct {
	Report
	Pages     []string `json:"pages"`               // of totals, which were compared with the proofs
	Remarks   []string `json:"remarks,omitempty"`   // on all pages and units
	LeftOut   []string `json:"left_out,omitempty"`  // claims without a verdict, as these pages state them
	Unchecked []string `json:"unchecked,omitempty"` // files that are no parts of a report
}

// folderReader verifies the files of a folder, one after the other.
type folderReader struct {
	Folder
	verifier *receipt.Verifier
	proofs   []Proof
	verified map[[sha256.Size]byte]Proof // by content: a file and its page have the same
	pages    []explorer.SavedReport      // in the order of their names
}

// VerifyFolder verifies all proofs of claims in a folder, adds them up, and compares its page of totals.
func VerifyFolder(ctx context.Context, v *receipt.Verifier, dir string) (Folder, error) {
	names, others, err := Files(userfiles.Disk{}, dir)
	if err != nil {
		return Folder{}, err
	}
	f := folderReader{Folder: Folder{Pages: []string{}, Unchecked: others}, verifier: v, verified: map[[sha256.Size]byte]Proof{}}
	for _, name := range names {
		if err := ctx.Err(); err != nil {
			return Folder{}, err
		}
		if err := f.read(dir, name); err != nil {
			return Folder{}, fmt.Errorf("%s: %w", phrase.Escape(name), err)
		}
	}
	if len(f.proofs) == 0 {
		return Folder{}, ErrNoReport
	}
	if f.Report, err = AddUp(f.proofs); err != nil {
		return Folder{}, err
	}
	for i, page := range f.pages {
		if err := f.comparePage(page); err != nil {
			return Folder{}, fmt.Errorf("%s: %w. For the totals of the proofs alone, move that page away", phrase.Escape(f.Pages[i]), err)
		}
		f.remark(f.remarksOn(page)...)
		f.LeftOut = append(f.LeftOut, page.LeftOut...)
	}
	return f.Folder, nil
}

func (f *folderReader) read(dir, name string) error {
	file, err := limited.ReadFile(filepath.Join(dir, name), claimproof.MaxFile)
	if err != nil {
		return err
	}
	if page, is := explorer.ReportIn(file); is && ClaimOfFile(name) == "" {
		f.Pages, f.pages = append(f.Pages, name), append(f.pages, page)
		return f.checkMoney(page.Symbol, page.Digits)
	}
	if name == PageName {
		return errors.New("it is not a page of totals, or it is corrupt")
	}
	if page, is := explorer.PaperIn(file); is {
		file = []byte(page.Proof)
		if err := f.checkMoney(page.Symbol, page.Digits); err != nil {
			return err
		}
	}
	if !claimproof.Is(file) && ClaimOfFile(name) == "" {
		f.Unchecked = append(f.Unchecked, name)
		return nil
	}
	p, err := f.verify(file)
	if err != nil {
		return err
	}
	return f.add(p, ClaimOfFile(name))
}

func (f *folderReader) checkMoney(symbol string, decimals uint8) error {
	remark, err := claimproof.CheckPageMoney(f.verifier.Genesis, phrase.Money{Symbol: symbol, Decimals: decimals})
	f.remark(remark)
	return err
}

// remark keeps each text once.
func (f *folderReader) remark(texts ...string) {
	for _, text := range texts {
		if !slices.Contains(f.Remarks, text) {
			f.Remarks = append(f.Remarks, text)
		}
	}
}

func (f *folderReader) verify(file []byte) (Proof, error) {
	sum := sha256.Sum256(file)
	if p, known := f.verified[sum]; known {
		return p, nil
	}
	r, err := claimproof.Verify(f.verifier, file)
	if err != nil {
		return Proof{}, err
	}
	if r.Unexplained != "" {
		return Proof{}, errors.New("its releases do not cover its payments, so receipts are missing")
	}
	f.remark(r.Warnings...)
	f.verified[sum] = ProofOf(r)
	return f.verified[sum], nil
}

// add counts each claim once. named is the claim in the name of the proof's file, or "".
func (f *folderReader) add(p Proof, named string) error {
	name := p.Claim.Name()
	if named != "" && named != name {
		return fmt.Errorf("it is the proof of another claim, %s", name)
	}
	i := slices.IndexFunc(f.proofs, func(other Proof) bool { return other.Claim.Name() == name })
	if i < 0 {
		f.proofs = append(f.proofs, p)
	} else if !reflect.DeepEqual(f.proofs[i], p) {
		return fmt.Errorf("another file has a different proof of claim %s: keep one of them", name)
	}
	return nil
}
