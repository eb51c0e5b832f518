package cluster

import (
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/logstore"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
)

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
		{Pattern: "backup.json", Check: first},
		{Pattern: "unreadable.json", Check: first},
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

// writeStamped writes a struct as a JSON file that begins with the stamp of the first version.
func writeStamped(path string, content any) error {
	data, err := format.MarshalJSON(format.First, content)
	if err != nil {
		return err
	}
	return durable.Replace(path, data, durable.Private)
}
