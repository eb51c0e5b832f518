package notify

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client"
)

// maxPosition bounds the file of a position, in bytes.
const maxPosition = 16 << 20

// position is the place of a feed in the journal. It is stored after each event, so a crash repeats at most one.
type position struct {
	Cluster string `json:"cluster"`
	// Next is the first leaf with events that are not delivered. Begun means that only the event of its claim is left.
	Next  uint64 `json:"next"`
	Begun bool   `json:"begun,omitempty"`
	// Announced has the events of claims that log entry Entry has caused: one entry settles many rows.
	Entry      uint64            `json:"entry,omitempty"`
	Announced  []string          `json:"announced,omitempty"`
	Recoveries []client.Recovery `json:"recoveries,omitempty"` // that the numbers belong to
}

// readPosition returns a position with Next 0 if there is no file.
func readPosition(path, cluster string) (p position, err error) {
	text, err := limited.ReadFile(path, maxPosition)
	if errors.Is(err, fs.ErrNotExist) {
		return position{Cluster: cluster}, nil
	}
	if err := cmp.Or(err, format.CheckJSON(path, text, format.First)); err != nil {
		return p, err
	}
	switch err := json.Unmarshal(text, &p); {
	case err != nil || p.Next == 0 || p.Cluster == "":
		return p, fmt.Errorf("%s is corrupt or has no position: name a new file, and pass --after with a leaf below that of the last event that was received", path)
	case p.Cluster != cluster:
		return p, fmt.Errorf("%s has the position in another cluster: name another file", path)
	}
	return p, nil
}

func (p position) write(path string) error {
	text, err := format.MarshalJSON(format.First, p)
	if err == nil {
		err = smallfile.Replace(path, bytes.NewReader(text), 0o600)
	}
	if err != nil {
		return fatalError{fmt.Errorf("saving the position: %w", err)}
	}
	return nil
}

// A fatalError ends a feed, since a repetition would not help.
type fatalError struct{ error }

func (e fatalError) Unwrap() error { return e.error }
