package portalcsv

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portals"
)

// Read passes the values of all parts to the builder. Parts with the same columns count as one
// file, which decides the meaning of each row.
//
// Some portals pack other tables beside the energy, for example the highest power of each
// month. They are left out if another part has energy. A part whose columns are unclear counts as
// a problem.
func Read(b *intervals.Builder, parts []Part) error {
	groups, err := groupTables(parts)
	if err != nil {
		return err
	}
	if len(groups) == 1 {
		return suggestZone(readTables(b, groups[0], false), groups[0][0].header)
	}
	failed := map[int]error{}
	for i, tables := range groups {
		if err := b.WithOptions(func() error { return readTables(b, tables, true) }); err != nil {
			failed[i] = suggestZone(err, tables[0].header)
		}
	}
	for i, tables := range groups {
		err := failed[i]
		switch _, isOther := errors.AsType[*noEnergy](err); {
		case err == nil:
		case len(failed) == len(groups):
			return err
		case isOther:
			b.Note("%s was left out: %v", tables[0].part.Name, err)
		default:
			b.BeginPart(tables[0].part.Name)
			if err := b.Skip(1, "", fmt.Errorf("%w; import the file alone if it holds energy", err)); err != nil {
				return err
			}
		}
	}
	return nil
}

// suggestZone adds the format that sets the time zone, if a file of a known portal lacks one.
func suggestZone(err error, header []string) error {
	if f, known := recognize(header); known && f.Zone != "" && errors.Is(err, intervals.ErrNoZone) {
		return fmt.Errorf("%w; or with --format %s, whose zone is %s", err, f.Name, f.Zone)
	}
	return err
}

// noEnergy is the question of a table whose columns are all something else than energy.
type noEnergy struct{ error }

func (n *noEnergy) Unwrap() error { return n.error }

// groupTables opens all parts and groups those with the same columns.
func groupTables(parts []Part) (groups [][]*table, err error) {
	for _, part := range parts {
		t, err := openTable(part)
		if err == nil && t.isPivoted() {
			t, err = openTable(t.unpivot())
		}
		if err != nil {
			return nil, inPart(part, err)
		}
		at := slices.IndexFunc(groups, func(group []*table) bool { return slices.Equal(group[0].header, t.header) })
		if at < 0 {
			groups, at = append(groups, nil), len(groups)
		}
		groups[at] = append(groups[at], t)
	}
	return groups, nil
}

// recognize returns the format of a known portal.
func recognize(header []string) (portals.Format, bool) {
	folded := make([]string, len(header))
	for i, name := range header {
		folded[i] = cell.Fold(name)
	}
	return portals.Recognize(folded)
}
