package client

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

const (
	// bundleLeaves is the number of leaves in a full entry bundle.
	bundleLeaves = 256
	// tileHeight is that of the tiles that nodes serve.
	tileHeight = 8
	// maxKeptTiles bounds the verified tiles of hashes that a journal keeps for its next root.
	maxKeptTiles = 32
)

// Journal reads the leaves of a cluster's journal up to one checkpoint. Nodes serve them
// as C2SP entry bundles: 256 leaves a bundle, each leaf after its length in two bytes.
//
// Neither the leaves nor the checkpoint are verified. To verify them, replay the leaves and
// compare the root with the checkpoint, as tallyvault audit does.
type Journal struct {
	fetch      func(path string) ([]byte, error)
	size       uint64
	checkpoint []byte
	verified   *keptTiles
}

// Paths of the newest checkpoint: with the cosignatures of the committee, and with all that it requires.
const (
	finalCheckpoint     = string(api.GetFinalCheckpoint)
	witnessedCheckpoint = "/checkpoint"
)

// Journal fetches the newest final checkpoint and returns the journal up to it. timeout bounds
// the time in which nothing of a document arrives, with all its retries; ctx ends all reads. Leaves may contain
// commands, so nodes serve them only to a client with a key.
func (c *Client) Journal(ctx context.Context, timeout time.Duration) (*Journal, error) {
	return openJournal(c.fetcher(ctx, timeout), finalCheckpoint)
}

// NewestJournal is like Journal, with the newest checkpoint that any node can prove, and returns its policy chain too.
// So one node cannot keep a backup old. The client needs a genesis.
func (c *Client) NewestJournal(ctx context.Context, timeout time.Duration) (j *Journal, chain string, err error) {
	limited, cancel := transfer.WithTimeout(ctx, timeout)
	defer cancel()
	notes := c.requestAll(limited, getRequest(finalCheckpoint, nil))
	for _, shown := range c.newestChains(limited) { // afterwards, so that each chain has its note's committee
		i := slices.IndexFunc(notes, func(n attempt) bool { return n.node == shown.node })
		if i < 0 {
			continue
		}
		if cp, _, err := shown.history.VerifyCheckpoint(notes[i].answer.body); err == nil && (j == nil || cp.Size > j.size) {
			j, chain = newJournal(c.fetcher(ctx, timeout), cp.Size, notes[i].answer.body), shown.text
			c.preferNode(shown.node)
		}
	}
	if j != nil {
		return j, chain, nil
	}
	// No node has answered in time, or none has a proof. These requests wait, and their errors have the reason.
	var shown api.PolicyChain
	if j, err = c.Journal(ctx, timeout); err == nil {
		shown, err = Read(limited, c, api.GetPolicy, nil)
	}
	return j, shown.Chain, err
}

// shownChain is the verified policy chain of one node.
type shownChain struct {
	node    *endpoint
	text    string
	history *proof.History
}

// newestChains reads the policy chains of all nodes, and returns those that prove all changes which the client then knows.
// A shorter one may verify the newest checkpoint too, but no recovery could begin with it.
func (c *Client) newestChains(ctx context.Context) []shownChain {
	var chains []shownChain
	for _, t := range c.requestAll(ctx, getRequest(string(api.GetPolicy), nil)) {
		var shown api.PolicyChain
		if t.err != nil || json.Unmarshal(t.answer.body, &shown) != nil {
			continue
		}
		if history, err := shown.History(c.config.Genesis); err == nil && c.committee.learn(ctx, shown) == nil {
			chains = append(chains, shownChain{node: t.node, text: shown.Chain, history: history})
		}
	}
	return slices.DeleteFunc(chains, func(shown shownChain) bool {
		return c.committee.known().after(newestOf(shown.history.Versions()))
	})
}

// WitnessedJournal is like Journal, up to the newest checkpoint that the required outside witnesses have cosigned.
func (c *Client) WitnessedJournal(ctx context.Context, timeout time.Duration) (*Journal, error) {
	return openJournal(c.fetcher(ctx, timeout), witnessedCheckpoint)
}

func (c *Client) fetcher(ctx context.Context, timeout time.Duration) func(path string) ([]byte, error) {
	return func(path string) ([]byte, error) {
		ctx, cancel := transfer.WithTimeout(ctx, timeout)
		defer cancel()
		return c.GetBytes(ctx, path, nil)
	}
}

// openJournal calls fetch with the path of a document, from several goroutines at once. It verifies no signature.
func openJournal(fetch func(path string) ([]byte, error), checkpointPath string) (*Journal, error) {
	checkpoint, err := fetch(checkpointPath)
	if err != nil {
		return nil, fmt.Errorf("fetching the checkpoint: %w", err)
	}
	text, _, ok := strings.Cut(string(checkpoint), "\n\n")
	if !ok {
		return nil, errors.New("the checkpoint is not a signed note")
	}
	stated, err := proof.ParseCheckpoint(text + "\n")
	if err != nil {
		return nil, err
	}
	return newJournal(fetch, stated.Size, checkpoint), nil
}

func newJournal(fetch func(path string) ([]byte, error), size uint64, checkpoint []byte) *Journal {
	return &Journal{fetch: fetch, size: size, checkpoint: checkpoint, verified: &keptTiles{data: map[tlog.Tile][]byte{}}}
}

// Size is the number of leaves under the checkpoint.
func (j *Journal) Size() uint64 { return j.size }

// Checkpoint is the checkpoint, a signed note.
func (j *Journal) Checkpoint() []byte { return j.checkpoint }

// Root returns the root of the first size leaves. It is proven by the checkpoint, with hashes that the node serves.
func (j *Journal) Root(size uint64) (tlog.Hash, error) {
	cp, err := proof.ReadCheckpoint(j.checkpoint)
	if err != nil {
		return tlog.Hash{}, err
	}
	if size > cp.Size {
		return tlog.Hash{}, fmt.Errorf("the root of %d leaves of a journal of %d", size, cp.Size)
	}
	return tlog.TreeHash(int64(size), tlog.TileHashReader(tlog.Tree{N: int64(cp.Size), Hash: cp.Root}, tileReader{j}))
}

// Tile fetches a tile of hashes, or an entry bundle if its level is -1. It does not verify it.
func (j *Journal) Tile(t tlog.Tile) ([]byte, error) { return j.fetch("/" + TilePath(t)) }

// A tileReader fetches tiles of hashes.
type tileReader struct{ *Journal }

// Height implements tlog.TileReader.
func (tileReader) Height() int { return tileHeight }

// ReadTiles implements tlog.TileReader.
func (r tileReader) ReadTiles(tiles []tlog.Tile) (all [][]byte, err error) {
	fetch := func(i int) ([]byte, error) {
		if data := r.verified.get(tiles[i]); data != nil {
			return data, nil
		}
		return r.Tile(tiles[i])
	}
	err = transfer.InOrder(len(tiles), fetch, func(_ int, data []byte) error {
		all = append(all, data)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("fetching hashes: %w", err)
	}
	return all, nil
}

// SaveTiles implements tlog.TileReader.
func (r tileReader) SaveTiles(tiles []tlog.Tile, data [][]byte) { r.verified.put(tiles, data) }

// keptTiles has the tiles of the last roots. Roots that lie close together need the same ones.
type keptTiles struct {
	mu   sync.Mutex
	data map[tlog.Tile][]byte
}

func (k *keptTiles) get(t tlog.Tile) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.data[t]
}

func (k *keptTiles) put(tiles []tlog.Tile, data [][]byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.data) >= maxKeptTiles {
		clear(k.data)
	}
	for i, t := range tiles {
		k.data[t] = data[i]
	}
}

// ReportBackup reports to all nodes that a backup is complete. One of them is enough, since nodes exchange the time of
// the newest backup.
func (c *Client) ReportBackup(ctx context.Context) error {
	all := c.requestAll(ctx, request{method: http.MethodPost, path: "/v1/backups"})
	if slices.ContainsFunc(all, attempt.succeeded) {
		return nil
	}
	return c.noneAnswered(all, NodeErrors(nil).with(ctx, all))
}

// Leaves calls fn for the leaves [from, to) in order. An error of fn ends the call and is
// returned.
func (j *Journal) Leaves(from, to uint64, fn func(i uint64, leaf []byte) error) error {
	if from > to || to > j.size {
		return fmt.Errorf("leaves %d to %d of a journal of %d", from, to, j.size)
	}
	if from == to {
		return nil
	}
	first, last := from/bundleLeaves, (to-1)/bundleLeaves
	fetch := func(n int) ([][]byte, error) { return j.fetchBundle(first + uint64(n)) }
	return transfer.InOrder(int(last-first+1), fetch, func(n int, leaves [][]byte) error {
		start := (first + uint64(n)) * bundleLeaves
		for i := max(from, start); i < min(to, start+bundleLeaves); i++ {
			if err := fn(i, leaves[i-start]); err != nil {
				return err
			}
		}
		return nil
	})
}

func (j *Journal) fetchBundle(n uint64) ([][]byte, error) {
	width := int(min(bundleLeaves, j.size-n*bundleLeaves))
	data, err := j.Tile(tlog.Tile{H: tileHeight, L: -1, N: int64(n), W: width})
	if err != nil {
		return nil, fmt.Errorf("fetching leaves from %d on: %w", n*bundleLeaves, err)
	}
	leaves, err := SplitBundle(data, width)
	if err != nil {
		return nil, fmt.Errorf("the bundle of leaves from %d on %w", n*bundleLeaves, err)
	}
	return leaves, nil
}

// SplitBundle returns the leaves of an entry bundle that must have so many.
func SplitBundle(data []byte, width int) ([][]byte, error) {
	leaves := make([][]byte, 0, width)
	for range width {
		if len(data) < 2 || len(data)-2 < int(binary.BigEndian.Uint16(data)) {
			return nil, errors.New("is cut short")
		}
		end := 2 + int(binary.BigEndian.Uint16(data))
		leaves = append(leaves, data[2:end:end])
		data = data[end:]
	}
	if len(data) > 0 {
		return nil, errors.New("has bytes after its last leaf")
	}
	return leaves, nil
}

// TilePath returns the path of a tile or an entry bundle by c2sp.org/tlog-tiles. Package tlog writes paths with
// the tile height in them and with "data" instead of "entries".
func TilePath(t tlog.Tile) string {
	return strings.NewReplacer("tile/8/data/", "tile/entries/", "tile/8/", "tile/").Replace(t.Path())
}

// namedTogether is the most leaves or settlements that one request may name.
const namedTogether = 256

// Receipts returns the receipt files of the first of some ascending leaves, with one request. It waits for the first one
// as [Client.Receipt] does, and ends before the first other one that cannot be proven yet. Call it again for the rest.
func (c *Client) Receipts(ctx context.Context, leaves []uint64) ([][]byte, error) {
	if len(leaves) == 0 {
		return nil, nil
	}
	leaves = leaves[:min(len(leaves), namedTogether)]
	numbers := make([]string, len(leaves))
	for i, leaf := range leaves {
		numbers[i] = strconv.FormatUint(leaf, 10)
	}
	bundle, err := Read(ctx, c, api.GetProofs, url.Values{"leaves": {strings.Join(numbers, ",")}})
	if err == nil && beginsWith(leaves, bundle.Leaves) {
		if files, err := receipt.Files(bundle); err == nil {
			return files, nil
		}
	}
	if errors.Is(err, ErrUnavailable) {
		return nil, err
	}
	if !isUnknownRoute(err) { // the request for a single leaf waits longer, and gives the reason
		leaves = leaves[:1]
	}
	return c.receiptsOneByOne(ctx, leaves)
}

// beginsWith reports whether a bundle has the first of some leaves, at least one.
func beginsWith(leaves []uint64, served []api.BundleLeaf) bool {
	same := func(leaf uint64, l api.BundleLeaf) bool { return leaf == uint64(l.Leaf) }
	return len(served) > 0 && slices.EqualFunc(leaves[:min(len(leaves), len(served))], served, same)
}

// isUnknownRoute reports whether a node is of a release without the route of a request.
func isUnknownRoute(err error) bool {
	refused, is := errors.AsType[*Refused](err)
	return is && refused.Code == codeNotFound && refused.Fields["kind"] == "route"
}

// receiptsOneByOne is [Client.Receipts] with a request for each leaf.
func (c *Client) receiptsOneByOne(ctx context.Context, leaves []uint64) (files [][]byte, err error) {
	fetch := func(i int) ([]byte, error) {
		if i == 0 {
			return c.Receipt(ctx, leaves[0])
		}
		return Read(ctx, c, api.GetReceiptProof.Of(leaves[i]), nil)
	}
	err = transfer.InOrder(len(leaves), fetch, func(_ int, file []byte) error {
		files = append(files, file)
		return nil
	})
	if len(files) == 0 {
		return nil, err
	}
	return files, nil
}

// allReceipts returns the receipt files of some leaves, in their order.
func (c *Client) allReceipts(ctx context.Context, leaves []uint64) (files []string, err error) {
	batches := slices.Collect(slices.Chunk(slices.Compact(slices.Sorted(slices.Values(leaves))), namedTogether))
	fetch := func(i int) (all [][]byte, err error) {
		for len(all) < len(batches[i]) {
			more, err := c.Receipts(ctx, batches[i][len(all):])
			if err != nil {
				return nil, err
			}
			all = append(all, more...)
		}
		return all, nil
	}
	byLeaf := map[uint64]string{}
	err = transfer.InOrder(len(batches), fetch, func(i int, all [][]byte) error {
		for at, file := range all {
			byLeaf[batches[i][at]] = string(file)
		}
		return nil
	})
	for _, leaf := range leaves {
		files = append(files, byLeaf[leaf])
	}
	return files, err
}
