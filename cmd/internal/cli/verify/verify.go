// Package verify has the nouns of auditors: receipt, evidence, policy, mirror and audit.
package verify

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Limits of receipt verify.
const (
	proofSuffix = ".tlog-proof"
	maxEvidence = 4 << 20
	fewReceipts = 10 // up to this number, each receipt is explained
)

func receiptVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "verify receipts offline",
		ArgsUsage: "FILE|DIR...",
		Description: `Checks that a receipt is included in a checkpoint signed by the journal's key and by
enough nodes, and explains the receipt. It uses no network. FILE can also be a receipt that
was saved as a page; the keys in the page do not count. For a directory, it verifies all
*.tlog-proof files in it.

You need one thing that you trust. Either the genesis, which may be saved:

   tallyvault receipt verify r.tlog-proof --genesis genesis.json

or a policy file:

   tallyvault receipt verify r.tlog-proof --policy policy

or the hash of the genesis (read aloud, printed or published) and a policy chain, which
this command verifies against the hash:

   tallyvault receipt verify r.tlog-proof --genesis-hash HEX \
      --policy-chain chain.json

A policy file may have any groups of c2sp.org/tlog-policy, also of witnesses outside the
committee. --witnesses demands such witnesses in addition to any of the three ways.

The proof of a claim, as a file or a page, is verified on its own, and its draw is reproduced.
With the seals of enough nodes it has "all decisions up to" a time; without them, completeness is
not shown. For the folder of a report, all proofs are verified and added up. The units, decimals
and currency of a page are compared with the seals or the genesis; its names and its text are not.

With --walk, the file is one that tallyvault receipt get --walk has saved. All its parts are
verified and must belong together, from the money back to the readings and their votes.

Receipts, the genesis and the policy chain of release v0.1.0 verify in the same ways. A receipt
of a newer release verifies too, with a list of the parts that this release does not understand.

If anything was changed, the error reports the part that is wrong.`,
		Flags: slices.Concat([]cli.Flag{shell.GenesisFlag("; add --policy-chain if nodes have joined or left")}, basisFlags(), []cli.Flag{
			&cli.StringFlag{Name: "witnesses", Usage: "`FILE` from tallyvault policy get --only-witnesses: outside witnesses that must have cosigned too"},
			&cli.BoolFlag{Name: "walk", Usage: "verify the evidence back to the readings"},
			shell.JSONFlag(),
		}),
		Action: receiptVerify,
	}
}

// basisFlags are those of [readBasis], without --genesis.
func basisFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "policy", Usage: "policy `FILE`"},
		&cli.StringFlag{Name: "genesis-hash", Usage: "SHA-256 of the genesis, 64 hex digits"},
		&cli.StringFlag{Name: "policy-chain", Usage: "policy chain `FILE` from tallyvault policy get --chain"},
	}
}

// receiptReport is the result of receipt verify.
type receiptReport struct {
	Verified int               `json:"verified"`
	Failed   int               `json:"failed"`
	Lost     int               `json:"lost,omitempty"`
	Rule     string            `json:"rule"`
	Assumes  string            `json:"assumes"`
	Receipts []verifiedReceipt `json:"receipts"`
}

type verifiedReceipt struct {
	File      string   `json:"file"`
	Kind      string   `json:"kind,omitempty"`
	Leaf      uint64   `json:"leaf"`
	Size      uint64   `json:"size,omitempty"`
	Cosigners []string `json:"cosigners,omitempty"`
	Part      string   `json:"part,omitempty"`
	Error     string   `json:"error,omitempty"`
	Lost      string   `json:"lost,omitempty"`     // the day of the recovery in which it was lost
	Unproven  bool     `json:"unproven,omitempty"` // it may have survived that recovery
	// Release names an older release that wrote the leaf. Unknown lists what a newer one has added.
	Release string            `json:"release,omitempty"`
	Unknown []receipt.Unknown `json:"unknown,omitempty"`
	Receipt json.RawMessage   `json:"receipt,omitempty"` // as the journal has it
	Page    string            `json:"page,omitempty"`    // a remark on the labels of a page
	words   string
	remark  string
}

func receiptVerify(c *cli.Context) error {
	basis, err := readBasis(c)
	if err == nil && c.IsSet("witnesses") {
		err = requireWitnesses(basis, c.String("witnesses"))
	}
	if err != nil {
		return err
	}
	if c.Bool("walk") {
		return verifyWalk(c, basis)
	}
	if i := slices.IndexFunc(c.Args().Slice(), isReport); i >= 0 && c.NArg() > 1 {
		return shell.Usage("%s has no single receipts: verify a report alone, one folder at a time", c.Args().Get(i))
	} else if i >= 0 {
		return verifyReport(c, basis, c.Args().First())
	}
	return verifyFiles(c, basis)
}

// verifyFiles verifies receipts, or the proof of one claim.
func verifyFiles(c *cli.Context, basis *receipt.Verifier) error {
	files, err := filesOf(c.Args().Slice(), proofSuffix)
	if err != nil {
		return err
	}
	v := receiptReport{Rule: basis.Rule(), Assumes: basis.Assumes}
	reader := words.Describer{Genesis: basis.Genesis, Release: basis.Release, Now: time.Now(), Terminal: shell.OnTerminal(c.App.Writer)}
	for _, path := range files {
		if err := c.Context.Err(); err != nil {
			return err
		}
		file, err := readProof(path)
		if errors.Is(err, errTotals) {
			return shell.Usage("%v, so pass its folder: tallyvault receipt verify %s", err, phrase.Quote(filepath.Dir(path)))
		}
		if claimproof.Is(file.proof) && len(files) > 1 {
			return shell.Usage("%s is the proof of a claim: verify it alone, one file at a time, or pass its folder", path)
		} else if claimproof.Is(file.proof) {
			return verifyClaim(c, basis, file)
		}
		r := verifyFile(basis, path, file, err, reader)
		switch {
		case r.Lost != "":
			v.Lost++
		case r.Error == "":
			v.Verified++
		default:
			v.Failed++
		}
		v.Receipts = append(v.Receipts, r)
	}
	remark := basisWords(basis)
	if i := slices.IndexFunc(v.Receipts, func(r verifiedReceipt) bool { return r.remark != "" }); i >= 0 {
		remark += v.Receipts[i].remark
	}
	if slices.ContainsFunc(v.Receipts, func(r verifiedReceipt) bool { return r.Release == e62c18a4.Name }) {
		remark = "The journal was written by release " + e62c18a4.Number + ".\n" + remark
	}
	return printReport(c, v, v.words(), remark, v.Failed+v.Lost > 0)
}

// printReport prints a report as JSON, or as text with a remark for people. If it has a refusal, so does the exit status.
func printReport(c *cli.Context, report any, text, remark string, refused bool) error {
	if err := shell.PrintProse(c, report, text); err != nil {
		return err
	}
	if !c.Bool("json") {
		shell.PrintMessage(c, "%s", remark)
	}
	if refused {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return nil
}

// basisWords says what a verifier demands, and what it takes on trust.
func basisWords(basis *receipt.Verifier) string {
	return fmt.Sprintf("Rule: %s.\nThis assumes %s.\n", basis.Rule(), basis.Assumes)
}

// readBasis reads the policy against which receipts are verified.
func readBasis(c *cli.Context) (*receipt.Verifier, error) {
	if c.IsSet("genesis") && !c.IsSet("policy") && !c.IsSet("genesis-hash") {
		return genesisBasis(c)
	}
	byChain := c.IsSet("genesis-hash") && c.IsSet("policy-chain")
	if c.IsSet("policy") == (c.IsSet("genesis-hash") || c.IsSet("policy-chain")) || !c.IsSet("policy") && !byChain {
		return nil, shell.Usage("pass --policy, or --genesis-hash and --policy-chain together, or --genesis")
	}
	if !byChain {
		text, err := ReadEvidence(c.String("policy"))
		if err != nil {
			return nil, err
		}
		verifier, err := receipt.TrustPolicy(text, c.String("policy"))
		return verifier, smallfile.NameKind(err, text)
	}
	var hash [32]byte
	if err := envelope.ParseHex(hash[:], c.String("genesis-hash")); err != nil {
		return nil, shell.Usage("--genesis-hash: %v", err)
	}
	chain, err := ReadEvidence(c.String("policy-chain"))
	if err != nil {
		return nil, err
	}
	return receipt.TrustGenesisHash(hash, chain)
}

func requireWitnesses(basis *receipt.Verifier, path string) error {
	text, err := ReadEvidence(path)
	if err != nil {
		return err
	}
	return smallfile.NameKind(basis.Require(text, path), text)
}

// genesisBasis trusts the committee that the genesis names.
func genesisBasis(c *cli.Context) (*receipt.Verifier, error) {
	g, err := shell.ReadGenesis(c)
	older, isOlder := errors.AsType[*shell.OlderGenesisError](err)
	if err != nil && !isOlder {
		return nil, err
	}
	chain := []byte(nil)
	if c.IsSet("policy-chain") {
		if chain, err = ReadEvidence(c.String("policy-chain")); err != nil {
			return nil, err
		}
	}
	var basis *receipt.Verifier
	switch {
	case isOlder:
		basis, err = receipt.TrustGenesisFile(older.File, chain)
	case c.IsSet("policy-chain"):
		basis, err = receipt.TrustGenesisChain(g, chain)
	default:
		basis, err = receipt.TrustGenesis(g, "")
	}
	if err == nil && !c.IsSet("policy-chain") {
		basis.Assumes = fmt.Sprintf("that %s is the true genesis, and that no node has joined or left since (otherwise add --policy-chain)", c.String("genesis"))
	}
	return basis, err
}

func ReadEvidence(path string) ([]byte, error) {
	return limited.ReadFile(path, maxEvidence)
}

// filesOf replaces each directory by the files in it that end in suffix.
func filesOf(paths []string, suffix string) ([]string, error) {
	var files []string
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			files = append(files, path)
			continue
		}
		found, err := filepath.Glob(filepath.Join(escapeGlob(path), "*"+suffix))
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("there is no *%s file in %s", suffix, path)
		}
		files = append(files, found...)
	}
	return files, nil
}

// escapeGlob quotes the pattern characters in a directory's name. On Windows a backslash cannot quote, but brackets can.
func escapeGlob(path string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `[*]`, `?`, `[?]`, `[`, `[[]`).Replace(filepath.ToSlash(path))
}

// verifyFile verifies the data of a file, unless reading it has failed.
func verifyFile(basis *receipt.Verifier, path string, file proofFile, err error, reader words.Describer) verifiedReceipt {
	out, data := verifiedReceipt{File: path}, file.proof
	if err == nil {
		var p receipt.Proven
		p, err = basis.Verify(data)
		if lost, was := errors.AsType[*proof.LostError](err); was {
			out.Lost, out.Unproven, err = time.UnixMilli(lost.Began).UTC().Format(time.DateOnly), lost.Unproven, nil
		}
		if err != nil {
			err = nameWrongFile(err, data)
		} else if out.words, err = reader.Leaf(p.Text); err != nil {
			err = &proof.Error{Part: proof.PartLeaf, Err: err}
		} else {
			out.Page, err = file.checkPage(basis, p.Body)
		}
		if err == nil {
			out.Kind, out.Leaf, out.Size, out.Cosigners = p.Kind, p.Leaf, p.Size, p.Cosigners
			out.Release, out.Unknown = p.Release, p.Unknown
			if p.Text[0] == fsm.LeafReceipt {
				out.Receipt = p.Text
			}
			if b, is := p.Body.(*fsm.SettlementReceipt); is {
				out.remark = reader.MayBeMean(b)
			}
			return out
		}
	}
	out.Error, _ = words.Cause(err)
	if refused, ok := errors.AsType[*proof.Error](err); ok {
		out.Part = string(refused.Part)
		if p, err := proof.ParseProof(data); err == nil && refused.Part == proof.PartPolicy && e62c18a4.IsReceipt(p.Leaf) {
			out.Error += "; the receipt has the form of release " + e62c18a4.Number + ", so give the genesis of its own cluster, which a migration keeps in its archive"
		}
	}
	if lacking, ok := errors.AsType[*proof.QuorumError](err); ok && lacking.Outside() {
		out.Error += "; if the receipt is older than the witnesses, download it again"
	}
	return out
}

// nameWrongFile adds the kind of the file to an error about its header.
func nameWrongFile(err error, content []byte) error {
	if refused, ok := errors.AsType[*proof.Error](err); ok && refused.Part == proof.PartHeader {
		return smallfile.NameKind(err, content)
	}
	return err
}

func (v receiptReport) words() string {
	var b strings.Builder
	for _, r := range v.Receipts {
		switch cosigners := words.Line(strings.Join(r.Cosigners, ", ")); {
		case r.Error != "":
			fmt.Fprintf(&b, "%s: REFUSED: %s\n", r.File, r.Error)
		case r.Unproven:
			fmt.Fprintf(&b, "%s: PERHAPS LOST: leaf %d was final, cosigned by %s, just before the recovery of %s. Download the receipt again from a new node, and compare it.\n",
				r.File, r.Leaf, cosigners, r.Lost)
		case r.Lost != "":
			fmt.Fprintf(&b, "%s: LOST: leaf %d was final, cosigned by %s, and was lost in the recovery of %s. It does not count any more.\n",
				r.File, r.Leaf, cosigners, r.Lost)
		case len(v.Receipts) <= fewReceipts || len(r.Unknown) > 0:
			fmt.Fprintf(&b, "%s: verified, leaf %d of %d, cosigned by %s\n  %s\n", r.File, r.Leaf, r.Size, cosigners,
				strings.ReplaceAll(strings.TrimRight(r.words, "\n"), "\n", "\n  "))
		}
		if r.Page != "" {
			fmt.Fprintf(&b, "%s: %s\n", r.File, r.Page)
		}
	}
	fmt.Fprintf(&b, "%d verified, %d refused", v.Verified, v.Failed)
	if v.Lost > 0 {
		fmt.Fprintf(&b, ", %d lost in a recovery", v.Lost)
	}
	return b.String() + "\n"
}
