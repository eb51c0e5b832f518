package transport

import (
	"errors"
	"net/http"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// tile serves only tiles below the published checkpoint, so every client can check a tile
// against a checkpoint.
//
// Hashes are public, since every receipt is salted. A reader of all leaves can compute the
// salts, so entries need a reader of everything.
func (srv *Server) tile(w http.ResponseWriter, r *http.Request, reader rights.Reader) error {
	path := r.PathValue("tile")
	level, index, width, err := journal.ParseTilePath("tile/" + path)
	if err != nil {
		return query.Malformed("path", err)
	}
	if level == journal.EntriesLevel {
		switch {
		case reader.IsNobody():
			return unauthenticated(fsm.Unauthorized, noToken)
		case !reader.All:
			return srv.refusedToRole("tile", reader, reader.Refuse(rights.EverythingRead))
		}
		return srv.entries(w, index, width)
	}
	if !covered(level, index, width, srv.config.Node.FinalSize()) {
		return query.Missing("tile", path)
	}
	data, err := srv.config.Node.Journal().TileData(level, index, width)
	if err != nil {
		return journalError(err, path)
	}
	return writeTile(w, "public", data)
}

func (srv *Server) entries(w http.ResponseWriter, index uint64, width int) error {
	if !covered(0, index, width, srv.config.Node.FinalSize()) {
		return query.Missing("tile", "entries")
	}
	data, err := srv.config.Node.Journal().EntryBundle(index, width)
	if err != nil {
		return journalError(err, "entries")
	}
	return writeTile(w, "private", data)
}

// covered reports whether a tree of that size contains the whole tile. It compares the
// index before multiplying it, to avoid an overflow.
func covered(level int, index uint64, width int, size uint64) bool {
	hashes := size >> (8 * level)
	return index <= hashes/256 && index*256+uint64(width) <= hashes
}

// writeTile allows caches to keep the tile for ever, since a tile of a given width never
// changes. The caches that may do so are public or private ones.
func writeTile(w http.ResponseWriter, caches string, data []byte) error {
	w.Header().Set("Cache-Control", caches+", max-age=31536000, immutable")
	return writeDocument(w, binary, data)
}

func journalError(err error, what string) error {
	if _, beyond := errors.AsType[*journal.RangeError](err); beyond {
		return query.Missing("tile", what)
	}
	return err
}
