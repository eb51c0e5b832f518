package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/logstore"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// A dataDir is the directory that holds everything a node must not lose:
//
//	tallyvault-format.json the version of the directory, see CheckVersions
//	cluster.json   cluster, era and node that the directory belongs to
//	raft/log.db    Raft's log, term and vote; log.db.mark records its expected length
//	raft/snapshots Raft's snapshots
//	journal/       leaves, tree hashes, outcomes and the index
//	statements.db  sums and movements of providers and payers, made from the journal; when it is
//	               missing, the node makes it again
//	audited        the books of the node's auditor; when it is missing, the node reads all receipts again
//	signed.json    the last checkpoint that this node signed
//	checkpoint     the newest published checkpoint note
//	witnessed      the newest checkpoint that enough outside witnesses have cosigned
//	witnessed-pauses when slow witnesses may be asked again
//	policy-chain   the changes of the committee up to that note, for backups; written when the node ends normally
//	signatures.json the newest cosignature of each member, for members whose directory is an old copy
//	old-copy.json  a signature of this node which proves that the directory is an old copy
//	fork.json      the proof that the committee has two histories
//	members.json   the members in the newest state that this node applied; when it is missing, the node makes it again
//	removed.json   the replacement of this node, once it has happened
//	backup.json    when somebody last reported a backup of the journal
//	key-activity.json violations, and uses of expiring keys; written by the API server
//	unreadable.json the reads of the journal that fail, if there are any
//	scrub.json     the position of the scrub, and the damage that it has found; when it is missing, the scrub begins anew
//	start.state    the state at the beginning of the era, unless it is the first one
//	checked-start/ the result of a replay of the start, until the era begins; see CheckStore
//	evidence/      cosignatures that contradict this node
//	refused/       snapshots of a leader that failed verification, with the reason;
//	               in refused/entries, log entries that all nodes refused
//	offered.tmp    a snapshot being received from the leader
//
// signed.json, checkpoint and signatures.json each have a spare with the suffix .tmp, which is never read; see [durable.Rewriter].
type dataDir string

func (d dataDir) path(name string) string { return filepath.Join(string(d), name) }
func (d dataDir) identity() string        { return d.path("cluster.json") }
func (d dataDir) raft() string            { return d.path("raft") }
func (d dataDir) raftLog() string         { return filepath.Join(d.raft(), "log.db") }
func (d dataDir) journal() string         { return d.path("journal") }
func (d dataDir) statements() string      { return d.path("statements.db") }
func (d dataDir) signed() string          { return d.path("signed.json") }
func (d dataDir) checkpoint() string      { return d.path("checkpoint") }
func (d dataDir) witnessed() string       { return d.path("witnessed") }
func (d dataDir) policyChain() string     { return d.path("policy-chain") }
func (d dataDir) signatures() string      { return d.path("signatures.json") }
func (d dataDir) oldCopy() string         { return d.path("old-copy.json") }
func (d dataDir) fork() string            { return d.path("fork.json") }
func (d dataDir) lastBackup() string      { return d.path("backup.json") }
func (d dataDir) unreadable() string      { return d.path("unreadable.json") }
func (d dataDir) scrubbed() string        { return d.path("scrub.json") }
func (d dataDir) start() string           { return d.path("start.state") }
func (d dataDir) beginning() string       { return d.path("recovery.tmp") }
func (d dataDir) checkedStart() string    { return d.path("checked-start") }
func (d dataDir) evidence() string        { return d.path("evidence") }
func (d dataDir) members() string         { return d.path("members.json") }
func (d dataDir) removed() string         { return d.path("removed.json") }
func (d dataDir) audited() string         { return d.path("audited") }
func (d dataDir) refused() string         { return d.path("refused") }
func (d dataDir) incoming() string        { return d.path("offered.tmp") }

// owner is the content of cluster.json.
type owner struct {
	Cluster string `json:"cluster"`
	Era     string `json:"era"`
	Node    string `json:"node"`
}

// checkOwner returns an error unless the directory belongs to this node, or is fresh: without an owner and without data.
func (d dataDir) checkOwner(want owner) (fresh bool, err error) {
	data, err := limited.ReadSmall(d.identity())
	if errors.Is(err, fs.ErrNotExist) {
		return true, d.checkUnused()
	}
	if err != nil {
		return false, fmt.Errorf("read the data directory's owner: %w", err)
	}
	var have owner
	if err := json.Unmarshal(data, &have); err != nil {
		return false, fmt.Errorf("%s is corrupt: %w; %s", d.identity(), err, replaceAdvice)
	}
	var wrong error
	switch {
	case have.Cluster != want.Cluster:
		wrong = fmt.Errorf("%s belongs to cluster %s; this genesis is of cluster %s", d, have.Cluster, want.Cluster)
	case have.Era != want.Era:
		wrong = fmt.Errorf("%s is of era %s; this genesis is of era %s", d, have.Era, want.Era)
	case have.Node != want.Node:
		wrong = fmt.Errorf("%s belongs to node %s; these keys are node %s's", d, have.Node, want.Node)
	default:
		return false, nil
	}
	return false, fmt.Errorf("%w (according to %s). Start the node with its own directory; if this is its own, that file is corrupt: %s", wrong, d.identity(), replaceAdvice)
}

// checkUnused returns an error if the directory has data of a node, but no owner.
func (d dataDir) checkUnused() error {
	for _, path := range []string{d.raftLog(), d.journal(), d.checkpoint()} {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s exists, but %s, which names the owner of the directory, is missing: %s", path, d.identity(), replaceAdvice)
		}
	}
	return nil
}

// write creates the files of a node. It writes the owner last, so that a crash before that leaves a directory that
// counts as empty.
func (d dataDir) write(o owner, origin string) error {
	err := os.MkdirAll(d.raft(), 0o700)
	if err == nil {
		err = cosign.CreateSignerFile(d.signed(), origin)
	}
	if err == nil {
		err = logstore.Create(d.raftLog())
	}
	if err != nil {
		return fmt.Errorf("create the data directory: %w", err)
	}
	return writeStamped(d.identity(), o)
}

// InUse reports whether a running node uses the data directory.
func InUse(dir string) bool { return logstore.InUse(dataDir(dir).raftLog()) }

// CheckVersions returns an error if a newer release wrote a data directory, or any file of this
// package in it. It changes nothing, and works while the node runs.
//
// A node repairs some files and makes others again when it starts. So this check of all files
// comes first, and their readers need none.
func CheckVersions(dir string) error {
	first := format.JSON(format.First)
	return format.CheckDir(dir, []format.Files{
		{Pattern: "cluster.json", Check: first},
		{Pattern: "removed.json", Check: first},
		{Pattern: "old-copy.json", Check: first},
		{Pattern: "fork.json", Check: first},
		{Pattern: "backup.json", Check: first},
		{Pattern: "key-activity.json", Check: first},
		{Pattern: "unreadable.json", Check: first},
		{Pattern: "scrub.json", Check: first},
		{Pattern: "refused/*.json", Check: first},
		{Pattern: "refused/entries/*.json", Check: first},

		// Released readers would take a stamp in these for damage, so the first version has none.
		{Pattern: "members.json", Check: first},
		{Pattern: "signed.json", Check: first},
		{Pattern: "signatures.json", Check: first},
		{Pattern: "evidence/*.json", Check: first},
		{Pattern: "witnessed", Check: format.Prefixed("tallyvault-witnessed ", format.First)},

		{Pattern: "policy-chain", Check: format.Prefixed("tallyvault-policy-chain v", format.First)},
		{Pattern: "journal", Check: journal.CheckVersions},
		{Pattern: "raft/log.db.mark", Check: logstore.CheckVersion},
		{Pattern: "raft/snapshots/*/" + snapshotMeta, Check: first}, // Raft's own member "Version"
		{Pattern: "raft/snapshots/*/" + snapshotState, Check: format.Stream(snapshot.CheckVersion)},
		{Pattern: "start.state", Check: format.Stream(snapshot.CheckVersion)},
		{Pattern: "raft/snapshots/*/" + imagePrefix + "*", Check: snapshot.CheckImageVersion},
		{Pattern: "statements.db", Check: statements.CheckVersion},
	}...)
}

// readStamped reads a file of writeStamped. It returns nil if there is none.
func readStamped[T any](path string) (content *T, err error) {
	data, err := limited.ReadSmall(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(data, &content); err != nil {
		return nil, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	return content, nil
}

// writeStamped writes a struct as a JSON file that begins with the stamp of the first version.
func writeStamped(path string, content any) error {
	data, err := format.MarshalJSON(format.First, content)
	if err != nil {
		return err
	}
	return durable.Replace(path, data, durable.Private)
}
