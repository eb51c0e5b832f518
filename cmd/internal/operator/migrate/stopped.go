package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// probeTime is the silence after which the old nodes count as stopped.
const probeTime = 3 * time.Second

// CheckSilent checks that no old node answers at its address. Otherwise the same money could be spent in both
// clusters. A new node at such an address does not count, since it has other keys.
func (d *Dir) CheckSilent(ctx context.Context) error {
	g := committeeOf(d.Old)
	urls := addressesOf(g)
	var chain api.PolicyChain
	if text, err := limited.ReadFile(filepath.Join(d.Path, ArchiveName, chainName), limited.MaxChain); err == nil && json.Unmarshal(text, &chain) == nil {
		if history, err := chain.History(g); err == nil { // [Dir.CheckArchive] reports damage
			for _, n := range history.Newest().Nodes {
				urls = append(urls, n.APIAddress)
			}
		}
	}
	node, err := client.Dial(client.Config{URLs: urls, Genesis: g, NoRetry: true, Patience: time.Millisecond})
	if err != nil {
		return err
	}
	defer node.Close()
	limited, cancel := transfer.WithSilence(ctx, probeTime)
	defer cancel()
	if name, err := node.GetFrom(limited, "/v1/nodes", nil, new(api.Nodes)); err == nil {
		return fmt.Errorf("the old cluster still runs: %s responds. Stop all old nodes permanently; if they have decided anything since, run tallyvault migrate read again first", name)
	}
	return ctx.Err()
}

// CheckStopped checks that the old node in a directory does not run, and has decided nothing since the state was read.
// A node that stopped before the others cannot show what they decided later.
func (d *Dir) CheckStopped(node string) error {
	g, err := ReadOldGenesis(filepath.Join(node, GenesisName))
	if err == nil && g.Hash != d.Old.Hash {
		err = fmt.Errorf("it belongs to the cluster %+q", g.Name)
	}
	if err == nil {
		_, err = os.Stat(filepath.Join(node, "raft")) // the archive has no later leaves to show
	}
	if err != nil {
		return fmt.Errorf("%s is no directory of an old node: %w", node, err)
	}
	lock := flock.New(filepath.Join(node, journalName, "lock"), flock.SetFlag(os.O_RDONLY))
	if free, err := lock.TryRLock(); err != nil || !free {
		return errors.Join(err, fmt.Errorf("the old node in %s still runs: stop all old nodes permanently", node))
	}
	defer lock.Close() //nolint:errcheck // It was only read.
	j, err := journal.OpenReadOnly(filepath.Join(node, journalName))
	if err != nil {
		return err
	}
	defer j.Close() //nolint:errcheck // It was only read.
	if root, err := j.Root(min(j.Size(), d.State.Leaves)); err != nil || root != d.State.Root {
		return errors.Join(err, fmt.Errorf("the journal in %s lacks decisions that the migration has: name a node that ran until the end and was stopped in order", node))
	}
	return eachChange(j, d.State.Leaves, j.Size(), func(uint64, any) error {
		return fmt.Errorf("the old cluster went on after it was read, as %s shows. Start the old nodes, and repeat tallyvault migrate read", node)
	})
}
