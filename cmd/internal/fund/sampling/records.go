package sampling

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/customers"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
)

const recordFormat = "tallyvault sample record v1"

// A record has the rows of a request as they were before the draw.
type record struct {
	Format    string            `json:"format"`
	Claim     string            `json:"claim"`
	Units     map[string]uint64 `json:"units"`
	Houses    []string          `json:"houses,omitempty"`
	Customers customers.List    `json:"customers,omitempty"`
}

// Draw is a complete sample, with the verifier's record of its request.
type Draw struct {
	Sample *claim.Sample
	Meters []string // the drawn ones

	// These are nil unless this computer made the request.
	Units     map[string]uint64 // register units that each meter claimed then
	Customers customers.List
}

// ErrDrawn concerns a list of customers that comes after the draw.
var ErrDrawn = errors.New("its sample is drawn, so the list of customers cannot be added or changed")

func (st Store) recordPath(s *claim.Sample) string {
	return filepath.Join(st.folder("requests", s.Claim), fileName(s))
}

// readRecord returns an empty record if there is none.
func readRecord(path string) (r record, err error) {
	text, err := limited.ReadFile(path, maxRecord)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, err
	}
	if json.Unmarshal(text, &r) != nil || r.Format != recordFormat {
		return r, fmt.Errorf("%s is corrupt, or a newer release wrote it: restore it from a backup, or move it away", path)
	}
	return r, nil
}

func savePrivately(path string, content *bytes.Reader) error {
	if err := private.MkdirAll(filepath.Dir(path)); err != nil {
		return err
	}
	return smallfile.Replace(path, content, 0o600)
}

func recordOf(s *claim.Sample, rows Rows, list customers.List) record {
	r := record{Format: recordFormat, Claim: s.Claim, Units: map[string]uint64{}, Customers: customers.List{}}
	for _, w := range rows {
		r.Units[w.Meter] = w.Units
		if cells, has := list[w.Meter]; has {
			r.Customers[w.Meter] = cells
		}
		if w.IsHouse && !w.IsZero {
			r.Houses = append(r.Houses, w.Meter)
		}
	}
	return r
}

// KeepRequest records the rows of a request, and their customers. Without a list, an earlier copy stays.
// It returns the meters whose customers differ from that copy, or from those of an earlier draw of the claim.
func (st Store) KeepRequest(s *claim.Sample, rows Rows, list customers.List) (changed []string, err error) {
	before, err := readRecord(st.recordPath(s))
	if err != nil {
		return nil, err
	}
	if list == nil {
		list = before.Customers
	}
	draws, err := st.Drawn(s.Claim)
	if err != nil {
		return nil, err
	}
	r := recordOf(s, rows, list)
	changed = r.Customers.Differing(before.Customers)
	for _, d := range draws {
		if d.Sample.ReadingsHash() == s.ReadingsHash() && !maps.EqualFunc(r.Customers, d.Customers, slices.Equal) {
			return nil, fmt.Errorf("claim %s: %w", s.Claim, ErrDrawn)
		}
		changed = append(changed, r.Customers.Differing(d.Customers)...)
	}
	slices.Sort(changed)
	text, _ := json.Marshal(r) // it has only texts and numbers
	return slices.Compact(changed), savePrivately(st.recordPath(s), bytes.NewReader(text))
}

// LacksList reports whether a request has no list of customers, although another one for its claim has.
func (st Store) LacksList(s *claim.Sample) bool {
	folder := st.folder("requests", s.Claim)
	hasList := func(name string) bool {
		r, err := readRecord(filepath.Join(folder, name))
		return err == nil && len(r.Customers) > 0
	}
	entries, _ := os.ReadDir(folder) // without it, there is no other request
	return !hasList(fileName(s)) && slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return hasList(e.Name()) })
}

// KeepDrawn records a complete sample.
func (st Store) KeepDrawn(s *claim.Sample) error {
	return savePrivately(filepath.Join(st.folder("drawn", s.Claim), s.Number[:16]+".json"), Text(s))
}

// StoreOf returns the store below a folder that has the record of a request. The last step of a draw knows no cluster.
func StoreOf(root string, s *claim.Sample) (Store, bool) {
	clusters, _ := os.ReadDir(root) // without it, there is no record
	for _, cluster := range clusters {
		if st := (Store{Dir: filepath.Join(root, cluster.Name())}); exists(st.recordPath(s)) {
			return st, true
		}
	}
	return Store{}, false
}

// Drawn returns the recorded draws of some claims, as [Store.Draws] does.
func (st Store) Drawn(claims ...string) ([]Draw, error) {
	var samples []*claim.Sample
	for _, name := range claims {
		files, err := ReadFolder(userfiles.Disk{}, st.folder("drawn", name))
		if err != nil {
			return nil, err
		}
		for _, f := range files {
			samples = append(samples, f.Sample)
		}
	}
	return st.Draws(samples)
}

// Draws returns complete samples with their records. It sorts them so that each redraw follows the earlier draws.
func (st Store) Draws(samples []*claim.Sample) (draws []Draw, err error) {
	for _, s := range samples {
		meters, err := s.Draw()
		if err != nil {
			return nil, err
		}
		r, err := readRecord(st.recordPath(s))
		if err != nil {
			return nil, err
		}
		draws = append(draws, Draw{s, meters, r.Units, r.Customers})
	}
	slices.SortFunc(draws, func(a, b Draw) int {
		return cmp.Or(cmp.Compare(a.Sample.Earlier, b.Sample.Earlier), cmp.Compare(a.Sample.Number, b.Sample.Number))
	})
	return draws, nil
}

// Houses returns those of all recorded lists, of any company and month. The store must have a record.
func (st Store) Houses() (houses []customers.House, err error) {
	err = filepath.WalkDir(st.folder("requests", ""), func(path string, e fs.DirEntry, err error) error {
		if err != nil || !isJSON(e) {
			return err
		}
		r, err := readRecord(path)
		for _, meter := range r.Houses {
			houses = append(houses, customers.House{Claim: r.Claim, Meter: meter, Cells: r.Customers[meter]})
		}
		return err
	})
	return houses, err
}
