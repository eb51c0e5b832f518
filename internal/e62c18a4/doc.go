// Package e62c18a4 reads what release v0.1.0 signed and hashed: its genesis, its node
// files and its receipts.
//
// The types are frozen copies of that release's, and never change. The package has no state
// machine, and the replicated code does not import it. A cluster of e62c18a4 cannot run in this
// program: `tallyvault migrate` carries it into a new one.
//
// Later releases use the same payload types and kinds of receipts. Their nodes have the member
// recovery_key, and their receipts the member salt. The strict decoders here refuse both, so
// [IsGenesis], [IsNodeFile] and [IsReceipt] are false for all data of later releases.
package e62c18a4

// Name is the commit of the release. It names the release in JSON and in the endings of files.
const Name = "e62c18a4"

// Number names the release in texts for people.
const Number = "v0.1.0"

// DataError reports data of the release that only a migration can use. Nothing is damaged.
type DataError struct {
	Name string // of the file or directory
}

func (e *DataError) Error() string {
	return e.Name + " was written by release " + Number + ". It is not corrupt, but this binary cannot run or use a cluster of that release. " +
		"Carry the cluster into a new one: tallyvault migrate --help"
}
