package outbox

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/format"
)

// fileVersion is the version of the file's format.
const fileVersion = format.First

// bucketOlderIDs exists only in files of release e62c18a4. They have no version and no bucket of commands.
var bucketOlderIDs = []byte("ids")

// checkVersion refuses a file of a newer release. It reads only the bucket meta.
func (t table) checkVersion() error {
	meta := t.bucket(bucketMeta)
	if meta == nil || meta.Get(metaFormat) == nil {
		return nil
	}
	var stamp format.Stamp
	if err := json.Unmarshal(meta.Get(metaFormat), &stamp); err != nil {
		return fmt.Errorf("its version is corrupt: %w", err)
	}
	return stamp.Check("the file", fileVersion)
}

// stamp writes the version into a file without one.
func (t table) stamp() error {
	if t.bucket(bucketMeta).Get(metaFormat) != nil {
		return nil
	}
	return t.setMeta(metaFormat, format.New(fileVersion))
}

// isOlder reports whether release e62c18a4 wrote the file.
func (t table) isOlder() bool {
	return t.bucket(bucketOlderIDs) != nil && t.bucket(bucketCommands) == nil
}

// copySuffix ends the name of the copy that a migration leaves. With it, a start with a wrong genesis can be undone.
const copySuffix = "." + e62c18a4.Name

// copyOlder copies a file of release e62c18a4.
func (o *Outbox) copyOlder() error {
	return o.db.View(func(tx *bbolt.Tx) error {
		if !(table{tx}).isOlder() {
			return nil
		}
		return tx.CopyFile(o.config.Path+copySuffix, 0o600)
	})
}

// migrate converts a file of release e62c18a4 for the cluster that continues its cluster. All
// buckets of today exist. It returns the id of the old cluster.
func (t table) migrate(owner string) (cluster string, err error) {
	meta := t.bucket(bucketMeta)
	had := string(meta.Get(metaOwner))
	oldCluster, oldKey, _ := strings.Cut(had, ", ")
	newCluster, newKey, _ := strings.Cut(owner, ", ")
	switch {
	case oldKey != newKey:
		return "", fmt.Errorf("it was written by release %s and belongs to %s, not to %s: start the gateway with the same key as before", e62c18a4.Number, had, newKey)
	case oldCluster == newCluster:
		return "", &e62c18a4.DataError{Name: "the file"}
	}
	// Nonces, numbers and leaves mean nothing in the new cluster.
	errs := []error{t.tx.DeleteBucket(bucketOlderIDs), meta.Delete(metaPosition), meta.Put(metaOwner, []byte(owner))}
	for _, name := range [][]byte{bucketNumbers, bucketSettlements, bucketNotFinal, bucketLanes} {
		errs = append(errs, t.tx.DeleteBucket(name))
		_, err := t.tx.CreateBucket(name)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return "", err
	}
	cluster = strings.TrimPrefix(oldCluster, "cluster ")
	c := t.bucket(bucketRecords).Cursor()
	for key, text := c.First(); key != nil; key, text = c.Next() {
		key = bytes.Clone(key)
		before, err := decodeRecord(text) // it leaves out the nonce and the signed command
		if err == nil {
			err = t.put(before, migrated(before.Status, cluster))
		}
		if err != nil {
			return "", err
		}
		c.Seek(key) // a write invalidates the cursor
	}
	return cluster, nil
}

// migrated returns the record of a measurement for the new cluster.
func migrated(s Status, cluster string) *record {
	if s.Stage.rank() == 0 {
		invalid := s.validate()
		if invalid == nil {
			return &record{Status: Status{Measurement: s.Measurement, Stage: Stored, Signed: s.Signed, At: s.At}}
		}
		// No cluster takes it, and it would hold up all readings that are signed with it.
		s.Stage, s.Code, s.Reason = Refused, string(fsm.MalformedPayload), invalid.Error()
	}
	s.Archived = Archived{Cluster: cluster, ID: s.ID, Number: s.Number, Settlement: s.Settlement, Leaf: s.Leaf}
	s.ID, s.Number, s.Settlement, s.Leaf = "", 0, 0, 0
	return &record{Status: s}
}
