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
	if err := ctx.Err(); err != nil {
		return err
	}
	if t.L == 0 {
		u.Progress(uint64(t.N*full)+uint64(t.W), u.Checkpoint.Size)
		return u.updateBundle(t, hashes)
	}
	for i := range t.W {
		below := tlog.Tile{H: height, L: t.L - 1, N: t.N*full + int64(i), W: full}
		data, err := u.obtain(below, func(data []byte) bool { return hasRoot(data, hashAt(hashes, i)) })
		if err != nil {
			return err
		}
		if err := u.descend(ctx, below, data); err != nil {
			return err
		}
	}
	return nil
}

// updateBundle updates the leaves of a tile of level 0, if the mirror has leaves.
func (u *update) updateBundle(t tlog.Tile, hashes []byte) error {
	if !u.Entries {
		return nil
	}
	t.L = -1
	_, err := u.obtain(t, func(data []byte) bool { return hasLeaves(data, hashes) })
	return err
}

// obtain returns a valid tile from the mirror. If there is none, it fetches and writes it.
func (u *update) obtain(t tlog.Tile, valid func(data []byte) bool) ([]byte, error) {
	data, unread := u.read(t)
	if unread == nil && valid(data) {
		return data, u.keepPartials(t, data)
	}
	data, err := u.fetch(t)
	if err == nil && !valid(data) {
		err = forged(t)
	}
	if err != nil && u.isDamage(t, unread) {
		return nil, fmt.Errorf("%s is damaged or missing, and stays so: %w", u.path(client.TilePath(t)), err)
	}
	if err != nil {
		return nil, err
	}
	return data, u.keep(t, data)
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
