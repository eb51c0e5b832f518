package treasury

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
)

// maxMemory bounds the file of a [memory]: a transfer takes about 200 bytes.
const maxMemory = 256 << 20

// memory is the file in the state directory that has the document of each transfer of one cluster.
type memory struct {
	payouts.Documents `json:"transfers"` // with the cluster's takes, once they are added

	own      payouts.Documents // as in the file
	path     string
	unusable error // why the file is not written; a corrupt or newer one stays as it is
}

// memoryOf returns the memory of a run, which is not read yet.
func memoryOf(c *cli.Context) *memory {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return &memory{unusable: err}
	}
	dir := settings.StatePath("transfers")
	if dir == "" {
		return &memory{unusable: errors.New("there is no state directory")}
	}
	return &memory{path: filepath.Join(dir, g.ClusterID()+".json")}
}

// lock makes concurrent runs take turns, so that each reads the document of the other.
func (m *memory) lock(ctx context.Context) (unlock func(), err error) {
	lock := flock.New(m.path + ".lock")
	if m.unusable == nil {
		m.unusable = private.MkdirAll(filepath.Dir(m.path))
	}
	if m.unusable == nil {
		_, m.unusable = lock.TryLockContext(ctx, 50*time.Millisecond)
	}
	if m.unusable != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("waiting for another run that writes transfers: %w", ctx.Err())
	}
	return func() { _ = lock.Close() }, nil
}

func (m *memory) read() {
	text, err := limited.ReadFile(m.path, maxMemory)
	if err == nil {
		err = format.CheckJSON(m.path, text, format.First)
	}
	if err == nil {
		err = json.Unmarshal(text, m)
	}
	m.own = m.Documents
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.unusable = fmt.Errorf("reading %s: %w", m.path, err)
	}
}

// addTakes adds the documents of all admins. They never go into the file.
func (m *memory) addTakes(takes payouts.Takes, recorded []payouts.Recorded) {
	m.Documents = m.own.WithTakes(takes, recorded)
}

// sameFile returns the file of this computer that has exactly these transfers, unless one has gone to another document.
func (m *memory) sameFile(list []payouts.Transfer) (id string, ordered []payouts.Transfer) {
	id, ordered = m.own.SameFile(list)
	if slices.ContainsFunc(list, func(t payouts.Transfer) bool { return m.Of(t.Withdrawal.Reference) != id }) {
		return "", nil
	}
	return id, ordered
}

func (m *memory) save(documents payouts.Documents) error {
	if m.unusable != nil {
		return m.unusable
	}
	text, err := format.MarshalJSON(format.First, memory{Documents: documents})
	if err != nil {
		return err
	}
	return durable.Replace(m.path, text, durable.Private)
}

// remember saves a document before write makes it, so that a crash leaves none that is unknown.
func (m *memory) remember(c *cli.Context, id, from string, list []payouts.Transfer, write func() error) error {
	if err := m.save(m.own.With(id, from, list)); err != nil {
		shell.WarnOfInput(c, "this computer cannot remember these transfers, so a later file or list may repeat them: %v", err)
		return write()
	}
	if err := write(); err != nil {
		return errors.Join(err, m.save(m.own))
	}
	return nil
}

// withWrittenFiles returns the files of references, with those into which this computer has written them.
func withWrittenFiles(c *cli.Context, files map[string]string) map[string]string {
	m, all := memoryOf(c), map[string]string{}
	m.read()
	maps.Copy(all, files)
	for reference := range m.Documents {
		all[reference] = cmp.Or(m.File(reference), files[reference])
	}
	return all
}
