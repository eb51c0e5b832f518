package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// stateSuffix makes the path of the state file from that of the outbox.
	stateSuffix  = ".state"
	stateVersion = format.First
)

var (
	bucketMeta   = []byte("meta")
	bucketMeters = []byte("meters") // meter: savedMeter
	keyFormat    = []byte("format")
)

// savedMeter is the part of a track that the outbox does not have.
type savedMeter struct {
	Terms api.Meter `json:"terms"`
	Fall  *fall     `json:"fall,omitempty"`
}

// stateFile keeps the saved meters. Only one process can have it open.
type stateFile struct{ db *bbolt.DB }

func openState(outboxPath string) (stateFile, error) {
	path := outboxPath + stateSuffix
	db, err := bbolt.Open(path, durable.Private, &bbolt.Options{Timeout: time.Second, OpenFile: private.OpenFile})
	if errors.Is(err, berrors.ErrTimeout) {
		return stateFile{}, fmt.Errorf("another gateway is using the outbox %s: stop it first", outboxPath)
	}
	if err != nil {
		return stateFile{}, fmt.Errorf("opening %s: %w", path, err)
	}
	err = db.Update(prepareState)
	if err == nil {
		err = durable.SyncDir(filepath.Dir(path))
	}
	if err != nil {
		return stateFile{}, errors.Join(fmt.Errorf("opening %s: %w", path, err), db.Close())
	}
	return stateFile{db}, nil
}

// prepareState stamps a new file, and refuses one of a newer release.
func prepareState(tx *bbolt.Tx) error {
	meta, err := tx.CreateBucketIfNotExists(bucketMeta)
	if err != nil {
		return err
	}
	if stamp := meta.Get(keyFormat); stamp != nil {
		return format.CheckJSON("the file", stamp, stateVersion)
	}
	stamp, err := json.Marshal(format.New(stateVersion))
	if err != nil {
		return err
	}
	if _, err := tx.CreateBucket(bucketMeters); err != nil {
		return err
	}
	return meta.Put(keyFormat, stamp)
}

func (f stateFile) load() (map[string]savedMeter, error) {
	saved := map[string]savedMeter{}
	err := f.db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketMeters).ForEach(func(id, text []byte) error {
			var m savedMeter
			if err := json.Unmarshal(text, &m); err != nil {
				return fmt.Errorf("%s is corrupt: meter %q: %w", f.db.Path(), id, err)
			}
			saved[string(id)] = m
			return nil
		})
	})
	return saved, err
}

func (f stateFile) save(tracks []*track) error {
	if len(tracks) == 0 {
		return nil
	}
	err := f.db.Update(func(tx *bbolt.Tx) error {
		for _, t := range tracks {
			text, err := json.Marshal(savedMeter{Terms: t.terms, Fall: t.fall})
			if err != nil {
				return err
			}
			if err := tx.Bucket(bucketMeters).Put([]byte(t.terms.Meter), text); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("writing %s: %w", f.db.Path(), err)
	}
	return nil
}
