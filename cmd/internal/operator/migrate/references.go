package migrate

import (
	"encoding/hex"
	"regexp"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// References are the bank transfers of the old cluster. The new cluster does not know them, so the
// programs of admins must refuse a second use of their references.
type References struct {
	State     [32]byte   `json:"state"` // hash of the state
	Transfers []Transfer `json:"transfers"`
}

// Transfer is a deposit, or a payout that was recorded as paid.
type Transfer struct {
	Reference string     `json:"reference"`
	Account   string     `json:"account"`
	Amount    fsm.Amount `json:"amount"`
	Payout    bool       `json:"payout,optional"`
	At        int64      `json:"at"`
	Leaf      uint64     `json:"leaf"` // of its receipt in the archive
}

// ReadReferences reads a file of used references. The caller compares its [References.ID] with [IDIn].
func ReadReferences(path string) (r References, err error) {
	err = readFile(path, &r)
	return r, err
}

// ID returns the id of the migration.
func (r References) ID() string {
	hash := hashOf(r)
	return hex.EncodeToString(hash[:8])
}

// Find returns the payout or the deposit with a reference. Upper and lower case and additional spaces make no
// difference, as in the new cluster.
func (r References) Find(reference string, payout bool) (Transfer, bool) {
	reference = fold(reference)
	for _, t := range r.Transfers {
		if t.Payout == payout && fold(t.Reference) == reference {
			return t, true
		}
	}
	return Transfer{}, false
}

func fold(reference string) string {
	return strings.ToLower(strings.Join(strings.Fields(reference), " "))
}

// OpeningPrefix begins the references of the deposits that carry balances. The account follows.
func OpeningPrefix(id string) string { return "migration " + id + " " }

// maxName bounds the name of a cluster, in bytes.
const maxName = 128

var nameWithID = regexp.MustCompile(` \(migration ([0-9a-f]{16})\)$`)

// clusterName returns the name of the new cluster.
func clusterName(name, id string) string {
	suffix := " (migration " + id + ")"
	return strings.ToValidUTF8(name[:min(len(name), maxName-len(suffix))], "") + suffix
}

// IDIn returns the id of the migration that founded a cluster, or "".
func IDIn(g *genesis.Signed) string {
	if found := nameWithID.FindStringSubmatch(g.Name); found != nil {
		return found[1]
	}
	return ""
}
