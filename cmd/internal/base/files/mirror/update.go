package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/client"
)

// An update walks over all tiles of the checkpoint, from the root down. Each verified tile proves those below it, so
// the files of the mirror are checked without a request, and only a few tiles are in memory.
type update struct {
	*Mirror
	old      uint64   // leaves under the checkpoint in the directory
	repaired []string // files that were damaged or missing
	obsolete []string // directories with partial tiles that are full by now
}

// run brings all tiles up to date. The partial tiles of all levels lead to the root together.
func (u *update) run(ctx context.Context) error {
	border, err := u.fetchBorder()
	if err != nil {
		return err
	}
	for _, b := range slices.Backward(border) {
		if err := u.keep(b.Tile, b.hashes); err != nil {
			return err
		}
		if err := u.descend(ctx, b.Tile, b.hashes); err != nil {
			return err
		}
	}
	return nil
}

// descend updates all that lies below a verified tile.
func (u *update) descend(ctx context.Context, t tlog.Tile, hashes []byte) error {
	if t.L == 0 {
		return u.finish(ctx, u.withBundle(branch{tile: loaded{Tile: t, data: hashes}}))
	}
	load := func(i int) (branch, error) {
		below := tlog.Tile{H: height, L: t.L - 1, N: t.N*full + int64(i), W: full}
		tile := u.load(below, func(data []byte) bool { return hasRoot(data, hashAt(hashes, i)) })
		return u.withBundle(branch{tile: tile}), nil
	}
	return transfer.InOrder(t.W, load, func(_ int, b branch) error {
		if err := u.accept(b.tile); err != nil {
			return err
		}
		return u.finish(ctx, b)
	})
}

// A loaded tile is valid unless it has an error.
type loaded struct {
	tlog.Tile
	data    []byte
	fetched bool // the mirror lacks it
	err     error
}

// A branch is a tile of hashes, with its leaves if it is of level 0 and the mirror has leaves.
type branch struct {
	tile   loaded
	bundle *loaded
}

// withBundle loads the leaves of a branch. Like load, it may run side by side with other calls.
func (u *update) withBundle(b branch) branch {
	if u.Entries && b.tile.L == 0 && b.tile.err == nil {
		t := b.tile.Tile
		t.L = -1
		b.bundle = new(u.load(t, func(data []byte) bool { return hasLeaves(data, b.tile.data) }))
	}
	return b
}

// finish updates all that lies below the tile of a branch.
func (u *update) finish(ctx context.Context, b branch) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if b.tile.L > 0 {
		return u.descend(ctx, b.tile.Tile, b.tile.data)
	}
	u.Progress(uint64(b.tile.N*full)+uint64(b.tile.W), u.Checkpoint.Size)
	if b.bundle == nil {
		return nil
	}
	return u.accept(*b.bundle)
}

// load returns a valid tile from the mirror, or else from the source. It writes nothing.
func (u *update) load(t tlog.Tile, valid func(data []byte) bool) loaded {
	data, unread := u.read(t)
	if unread == nil && valid(data) {
		return loaded{Tile: t, data: data}
	}
	data, err := u.fetch(t)
	if err == nil && !valid(data) {
		err = forged(t)
	}
	if err != nil && u.isDamage(t, unread) {
		err = fmt.Errorf("%s is corrupt or missing, and stays so: %w", u.path(client.TilePath(t)), err)
	}
	return loaded{Tile: t, data: data, fetched: true, err: err}
}

// accept stores a loaded tile, or returns its error.
func (u *update) accept(l loaded) error {
	switch {
	case l.err != nil:
		return l.err
	case l.fetched:
		return u.keep(l.Tile, l.data)
	}
	return u.keepPartials(l.Tile, l.data)
}

// keep stores a verified tile, and its earlier forms.
func (u *update) keep(t tlog.Tile, data []byte) error {
	if err := u.store(t, data); err != nil {
		return err
	}
	return u.keepPartials(t, data)
}

// store writes a verified tile, unless the mirror has it.
func (u *update) store(t tlog.Tile, data []byte) error {
	stored, unread := u.read(t)
	if unread == nil && bytes.Equal(stored, data) {
		return nil
	}
	if err := u.write(client.TilePath(t), data); err != nil {
		return err
	}
	if u.isDamage(t, unread) {
		u.repaired = append(u.repaired, client.TilePath(t))
	}
	return nil
}

// isDamage reports whether a tile that is not valid in the mirror should be so. unread is the error of reading it.
func (u *update) isDamage(t tlog.Tile, unread error) bool {
	return !errors.Is(unread, fs.ErrNotExist) || t.W == u.oldWidth(t)
}

// oldWidth returns the width that a tile has under the checkpoint in the directory.
func (u *update) oldWidth(t tlog.Tile) int { return tileAt(max(t.L, 0), t.N, u.old).W }

// keepPartials compares the narrower forms of a verified tile with it. Readers of earlier checkpoints still use them.
func (u *update) keepPartials(t tlog.Tile, data []byte) error {
	whole := t
	whole.W = full
	dir := u.path(client.TilePath(whole) + ".p")
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	widths := []int{u.oldWidth(t)}
	for _, f := range files {
		if width, err := strconv.Atoi(f.Name()); err == nil {
			widths = append(widths, width)
		}
	}
	widths = slices.DeleteFunc(widths, func(width int) bool { return width <= 0 || width >= t.W })
	if t.W == full && len(files)+len(widths) > 0 {
		u.obsolete = append(u.obsolete, dir)
	}
	for _, width := range widths {
		partial := t
		partial.W = width
		if err := u.store(partial, narrowed(partial, data)); err != nil {
			return err
		}
	}
	return nil
}

func (u *update) read(t tlog.Tile) ([]byte, error) {
	return limited.ReadFile(u.path(client.TilePath(t)), bundleBytes)
}

// removeObsolete removes the partial tiles that are full by now. Readers then take the full one.
func (u *update) removeObsolete() error {
	for _, dir := range u.obsolete {
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	return nil
}
