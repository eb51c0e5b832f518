package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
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
	Terms   api.Meter `json:"terms"`
	Fall    *fall     `json:"fall,omitempty"`
	Counter *counter  `json:"counter,omitempty"`
	Sum     *summed   `json:"sum,omitempty"`
}

// stateFile keeps the saved meters. Only one process can have it open.
type stateFile struct{ db *bbolt.DB }

func openState(outboxPath string) (stateFile, error) {
	path := outboxPath + stateSuffix
	db, err := bbolt.Open(path, durable.Private, &bbolt.Options{Timeout: time.Second, OpenFile: private.OpenFile})
	if errors.Is(err, berrors.ErrTimeout) {
		return stateFile{}, fmt.Errorf("another gateway is using the outbox %s: stop it first, or pass another file as --outbox", outboxPath)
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
		meters := tx.Bucket(bucketMeters)
		if meters == nil {
			return fmt.Errorf("%s is not the state of a gateway", f.db.Path())
		}
		return meters.ForEach(func(id, text []byte) error {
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

// checkOtherStates refuses a meter that is new to an outbox, if another one in its directory holds values of it. A new
// fall would begin at today's value, and an exchange there would forfeit the held units.
func checkOtherStates(outboxPath string, meters []Meter, own map[string]savedMeter) error {
	dir := filepath.Dir(outboxPath)
	entries, _ := os.ReadDir(dir) // without the list, no other outbox is known
	for _, entry := range entries {
		name, isState := strings.CutSuffix(entry.Name(), stateSuffix)
		if !isState || name == filepath.Base(outboxPath) {
			continue
		}
		other := peekState(filepath.Join(dir, entry.Name()))
		for _, m := range meters {
			if _, known := own[m.ID]; !known && other[m.ID].Fall != nil {
				return fmt.Errorf("the outbox %s holds values of meter %s, whose counter fell: pass it as --outbox", filepath.Join(dir, name), m.ID)
			}
		}
	}
	return nil
}

// peekState returns the meters of a state file, or none if it is in use or no such file.
func peekState(path string) map[string]savedMeter {
	db, err := bbolt.Open(path, durable.Private, &bbolt.Options{ReadOnly: true, Timeout: time.Millisecond})
	if err != nil {
		return nil
	}
	defer func() { _ = db.Close() }() // nothing was written
	saved, _ := stateFile{db}.load()
	return saved
}

func (f stateFile) save(tracks []*track) error {
	if len(tracks) == 0 {
		return nil
	}
	err := f.db.Update(func(tx *bbolt.Tx) error {
		for _, t := range tracks {
			text, err := json.Marshal(savedMeter{Terms: t.terms, Fall: t.fall, Counter: t.counter, Sum: t.sum})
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
