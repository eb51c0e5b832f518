package claimfile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// names finds the registered meter for a name in the file.
type names struct {
	meters  map[string]Meter
	given   map[string]string // by --meter NAME=ID: the ids, by the spelled name
	mapped  map[string]string // likewise by a mapping, for meters that the file need not have
	only    bool              // --meter leaves out the meters that it does not name
	seen    map[string]bool   // of given
	leftOut map[string]bool
}

func newNames(r Request) names {
	n := names{meters: r.Meters, given: map[string]string{}, seen: map[string]bool{}, leftOut: map[string]bool{}}
	n.mapped = map[string]string{}
	for _, text := range r.Options.IDs {
		name, id, _ := strings.Cut(text, "=")
		n.mapped[spelled(name)] = spelled(id)
	}
	n.only = len(r.Options.Meters) > 0 && !slices.Contains(r.Options.Meters, "*")
	for _, text := range r.Options.Meters {
		name, id, renamed := strings.Cut(text, "=")
		if !renamed {
			id = name
		}
		if text != "*" {
			n.given[spelled(name)] = spelled(id)
		}
	}
	return n
}

// spelled returns the id that a name stands for. No meter has the id of a wrong name.
func spelled(name string) string {
	id, _ := intervals.MeterID(name)
	return id
}

// find returns the meter with a name.
func (n names) find(name string) (Meter, bool) {
	id := spelled(name)
	m, known := n.meters[cmp.Or(n.given[id], n.mapped[id], id)]
	return m, known
}

func (n names) isMeter(name string) bool {
	_, known := n.find(name)
	return known
}

// selects reports whether the rows of a name count, and records the name.
func (n names) selects(name string) bool {
	if len(n.given) == 0 {
		return true
	}
	id := spelled(name)
	if _, named := n.given[id]; named {
		n.seen[id] = true
		return true
	}
	if n.only {
		n.leftOut[id] = true
	}
	return !n.only
}

// unused returns an error if --meter names a meter that the file lacks.
func (n names) unused() error {
	for _, id := range slices.Sorted(maps.Keys(n.given)) {
		if !n.seen[id] {
			return fmt.Errorf("--meter or the format names %s, and the file has no such meter", id)
		}
	}
	return nil
}
