package client

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A chainFile remembers the newest policy chain that a client has verified. Several programs may share it. It is
// verified from the genesis on whenever it is read, and a client without it still works, so no failure is an error.
type chainFile struct {
	path    string
	genesis *genesis.Signed
}

// read returns the policies that the file proves, or nil.
func (f *chainFile) read() []proof.PolicyVersion {
	if f == nil {
		return nil
	}
	text, err := limited.ReadFile(f.path, maxChainBody)
	if err != nil {
		return nil
	}
	history, err := api.PolicyChain{Chain: string(text)}.History(f.genesis)
	if err != nil {
		return nil
	}
	return history.Versions()
}

// write saves a chain, unless another program has saved a longer one.
func (f *chainFile) write(chain string, newest version) {
	if saved := f.read(); saved != nil && newestOf(saved).after(newest) {
		return
	}
	_ = replaceShared(f.path, chain) // the next program learns the chain again
}

// replaceShared replaces a file that other programs may replace at the same time.
func replaceShared(path, text string) error {
	if err := private.MkdirAll(filepath.Dir(path)); err != nil {
		return err
	}
	temporary, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*"+durable.TempSuffix)
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name()) //nolint:errcheck // after a success it is gone
	if err := durable.Fill(temporary, strings.NewReader(text)); err != nil {
		return err
	}
	return durable.Rename(temporary.Name(), path)
}
