package verify

import (
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/claimproof"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// claimReport is the JSON output for the proof of a claim.
type claimReport struct {
	Verified bool   `json:"verified"`
	Error    string `json:"error,omitempty"`
	Rule     string `json:"rule"`
	Assumes  string `json:"assumes"`
	*claimproof.Report
}

func verifyClaim(c *cli.Context, basis *receipt.Verifier, file []byte) error {
	out := claimReport{Rule: basis.Rule(), Assumes: basis.Assumes}
	r, err := claimproof.Verify(basis, file)
	if err != nil {
		out.Error = err.Error()
		return printReport(c, out, c.Args().First()+": REFUSED: "+out.Error+"\n", basisWords(basis), true)
	}
	var money phrase.Money
	if basis.Genesis != nil {
		money = basis.Genesis.Money().Phrase()
	}
	out.Report, out.Verified = &r, r.Unexplained == ""
	text := r.Words(words.Describer{Genesis: basis.Genesis, Now: time.Now()}, money)
	return printReport(c, out, c.Args().First()+map[bool]string{true: ": verified\n", false: ": INCOMPLETE\n"}[out.Verified]+text, basisWords(basis), !out.Verified)
}
