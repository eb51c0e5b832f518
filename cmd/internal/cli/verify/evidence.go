package verify

import (
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

func EvidenceCommand() *cli.Command {
	return &cli.Command{
		Name:        "evidence",
		Usage:       "verify evidence against a Byzantine node offline",
		Subcommands: []*cli.Command{evidenceVerifyCommand()},
	}
}

func evidenceVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "verify evidence that a node signed a different history",
		ArgsUsage: "FILE|DIR...",
		Description: `Checks files from the evidence directory of a node. Each file must prove that a node
signed one Merkle root while enough nodes cosigned a checkpoint with a different root for
the same size: the single signer is Byzantine. The proof depends on the policy only,
not on the node that recorded it. For a directory, it verifies all files in it.

   tallyvault evidence verify DIR/evidence --policy policy
   tallyvault evidence verify FILE --genesis-hash HEX \
      --policy-chain chain.json`,
		Flags:  append(basisFlags(), shell.JSONFlag()),
		Action: evidenceVerify,
	}
}

// evidenceReport is the result of evidence verify.
type evidenceReport struct {
	Proven   int               `json:"proven"`
	Unproven int               `json:"unproven"`
	Rule     string            `json:"rule"`
	Assumes  string            `json:"assumes"`
	Files    []checkedEvidence `json:"files"`
}

type checkedEvidence struct {
	File          string   `json:"file"`
	Node          string   `json:"node,omitempty"`
	Size          uint64   `json:"size,omitempty"`
	SignedRoot    string   `json:"signed_root,omitempty"`
	CommitteeRoot string   `json:"committee_root,omitempty"`
	FinalSize     uint64   `json:"final_size,omitempty"`
	Cosigners     []string `json:"cosigners,omitempty"`
	SignedBoth    bool     `json:"signed_both,omitempty"`
	Error         string   `json:"error,omitempty"`
}

func evidenceVerify(c *cli.Context) error {
	basis, err := readBasis(c)
	if err != nil {
		return err
	}
	files, err := filesOf(c.Args().Slice(), ".json")
	if err != nil {
		return err
	}
	j := evidenceReport{Rule: basis.Rule(), Assumes: basis.Assumes}
	for _, path := range files {
		judged, err := checkEvidence(basis, path)
		if err == nil {
			j.Proven++
		} else {
			judged = checkedEvidence{File: path, Error: err.Error()}
			j.Unproven++
		}
		j.Files = append(j.Files, judged)
	}
	return printReport(c, j, j.words(), basisWords(basis), j.Unproven > 0)
}

func checkEvidence(basis *receipt.Verifier, path string) (checkedEvidence, error) {
	data, err := ReadEvidence(path)
	if err != nil {
		return checkedEvidence{}, err
	}
	e, err := cosign.ParseEvidence(data)
	if err != nil {
		return checkedEvidence{}, err
	}
	if basis.History == nil {
		return checkedEvidence{}, errors.New(`the policy has no group "committee" that names the nodes`)
	}
	p, err := e.Verify(basis.History.In(e.Signed.Origin))
	return checkedEvidence{
		File: path, Node: p.Node, Size: p.Size, SignedRoot: p.SignedRoot, CommitteeRoot: p.CommitteeRoot,
		FinalSize: p.FinalSize, Cosigners: p.Cosigners, SignedBoth: p.SignedBoth,
	}, err
}

func (j evidenceReport) words() string {
	var b strings.Builder
	for _, f := range j.Files {
		if f.Error != "" {
			fmt.Fprintf(&b, "%s: PROVES NOTHING: %s\n", f.File, f.Error)
			continue
		}
		fmt.Fprintf(&b, "%s: proven: %s signed root %s for %d leaves, but the committee has %s\n  according to the checkpoint of %d leaves, cosigned by %s\n",
			f.File, f.Node, f.SignedRoot, f.Size, f.CommitteeRoot, f.FinalSize, strings.Join(f.Cosigners, ", "))
		if f.SignedBoth {
			fmt.Fprintf(&b, "  %s cosigned that checkpoint too: it has signed two histories\n", f.Node)
		}
	}
	fmt.Fprintf(&b, "%d proven, %d not proven\n", j.Proven, j.Unproven)
	return b.String()
}
