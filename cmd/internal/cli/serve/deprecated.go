package serve

import (
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// adoptIfReadsAgree is adopt, but refuses --public-reads unless the records are public anyway: one operator
// cannot open the records of all members. A refused genesis is not stored in the directory.
func adoptIfReadsAgree(c *cli.Context, dir *nodedir.Dir, given *genesis.Signed) (*genesis.Signed, error) {
	if !c.Bool("public-reads") {
		return adopt(c, dir, given)
	}
	if given == nil || given.PublicRecords {
		g, err := adopt(c, dir, given)
		if err != nil {
			return nil, err
		}
		if g.PublicRecords {
			shell.PrintMessage(c, "--public-reads is deprecated: omit it. The genesis makes the records public.\n")
			return g, nil
		}
	}
	return nil, shell.WithAdvice(errors.New("--public-reads: the genesis decides whether records are public, and in this one they are not"),
		"Start without --public-reads and TALLYVAULT_PUBLIC_READS. For a new cluster, migrate and genesis create offer --public-records.")
}
