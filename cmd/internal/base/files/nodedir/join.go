package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// A Join is a node's part of the command that admits it.
type Join struct {
	Cluster [16]byte
	fsm.Newcomer
}

// AdoptJoin binds a new node to the replace_node or add_nodes command that admits it. The first
// start copies the command into the directory; later starts may give the same one or an empty
// path. A node named in the genesis has no such command. Call AdoptJoin before Adopt.
func (d *Dir) AdoptJoin(path string) error {
	own := filepath.Join(d.Path, joinFile)
	kept, err := limited.ReadFile(own, envelope.MaxJSON)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("reading the command that admitted this node: %w", err)
	}
	if path == "" {
		if kept == nil {
			return nil
		}
		if err := d.takeJoin(own, kept); err != nil {
			return fmt.Errorf("%w (copy the signed command that admitted this node to that file)", err)
		}
		return nil
	}
	given, err := limited.ReadFile(path, envelope.MaxJSON)
	if err != nil {
		return fmt.Errorf("reading the command that admits this node: %w", err)
	}
	if err := d.takeJoin(path, given); err != nil {
		return err
	}
	if kept != nil {
		id := d.joinID
		if err := d.takeJoin(own, kept); err != nil {
			return err
		}
		if d.joinID != id {
			return fmt.Errorf("%s already joins with another command: a new attempt needs a new directory, name and keys", d.Path)
		}
		return nil
	}
	if err := d.save(own, given); err != nil {
		return fmt.Errorf("saving the command that admits this node: %w", err)
	}
	return nil
}

// takeJoin parses a command and checks that it admits this node.
func (d *Dir) takeJoin(path string, data []byte) error {
	e, err := envelope.Parse(data)
	if err != nil {
		return fmt.Errorf("%s: %w", path, smallfile.NameKind(err, data))
	}
	c, refusal := fsm.FromEnvelope(e)
	if refusal != nil {
		return fmt.Errorf("%s: %w", path, smallfile.NameKind(refusal, data))
	}
	var newcomers []fsm.Newcomer
	var cluster [16]byte
	switch body := c.Body().(type) {
	case *fsm.ReplaceNode:
		newcomers, cluster = body.Newcomers(), body.Cluster
	case *fsm.AddNodes:
		newcomers, cluster = body.Nodes, body.Cluster
	default:
		return fmt.Errorf("%s is a %s command, want replace_node or add_nodes", path, c.Name())
	}
	var names []string
	for _, newcomer := range newcomers {
		n, err := newcomer.Node.Open()
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if n == d.Statement {
			d.Join, d.joinID = &Join{cluster, newcomer}, c.Identity()
			return nil
		}
		names = append(names, n.Name)
	}
	return fmt.Errorf("%s admits node %s, which is not the node in %s", path, strings.Join(names, " and node "), d.Path)
}

// LogKey decrypts the journal's log key with this node's sealing key.
func (d *Dir) LogKey(g *genesis.Signed) (ed25519.PrivateKey, error) {
	if d.Join != nil {
		return g.OpenSealed(d.Join.SealedLogKey, d.Sealing.Seed)
	}
	return g.OpenLogKey(d.Statement.Name, d.Sealing.Seed)
}
