package verify

import (
	"bufio"
	"bytes"
	"errors"
	"io/fs"
	"os"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// A proofFile is a receipt or the proof of a claim.
type proofFile struct {
	proof []byte
	page  *explorer.Paper // that has it inside, or nil
}

var errTotals = errors.New("this page of totals has no receipts")

// A peekedFile is read through a buffer that has its first bytes.
type peekedFile struct {
	fs.File
	buffer *bufio.Reader
}

func (f peekedFile) Read(p []byte) (int, error) { return f.buffer.Read(p) }

// readProof reads once, since the file can be a pipe.
func readProof(path string) (out proofFile, err error) {
	file, err := os.Open(path)
	if err != nil {
		return out, err
	}
	defer file.Close() //nolint:errcheck // opened for reading only
	in, most := peekedFile{file, bufio.NewReader(file)}, maxEvidence
	if head, _ := in.buffer.Peek(in.buffer.Size()); claimproof.Is(head) || bytes.Contains(bytes.ToLower(head), []byte("<html")) {
		most = claimproof.MaxFile
	}
	if out.proof, err = limited.Read(in, path, most); err != nil {
		return out, err
	}
	if _, is := explorer.ReportIn(out.proof); is {
		return out, errTotals
	}
	if page, saved := explorer.PaperIn(out.proof); saved {
		out = proofFile{[]byte(page.Proof), &page}
	}
	if !claimproof.Is(out.proof) {
		out.proof, err = limited.Read(bytes.NewReader(out.proof), path, maxEvidence)
	}
	return out, err
}

// checkPage compares the labels of a page with the genesis, and returns a remark on them. body is that of a single
// receipt, or nil.
func (f proofFile) checkPage(basis *receipt.Verifier, body any) (remark string, err error) {
	if f.page == nil {
		return "", nil
	}
	remark, err = claimproof.CheckPageMoney(basis.Genesis, phrase.Money{Symbol: f.page.Symbol, Decimals: f.page.Digits})
	if _, warning := claimproof.CheckUnit(basis.Genesis, explorer.MarketOf(body), f.page.Known.Unit); warning != "" {
		remark = warning + " " + remark
	}
	return remark, err
}
