package importer

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// NamedSeries is a meter of the file with its id in the cluster.
type NamedSeries struct {
	ID     string
	Series intervals.Series
}

// SelectedMeters returns the meters of the file that --meter or the format names, or all of them.
func SelectedMeters(file intervals.File) ([]NamedSeries, error) {
	var list []NamedSeries
	chosen := map[int]bool{}
	taken, places := map[string]bool{}, map[string]int{}
	for i, s := range file.Series {
		if s.FormerID != "" {
			places[s.FormerID] = i
		}
	}
	for i, s := range slices.Backward(file.Series) {
		places[s.Name], places[s.ID] = i, i
	}
	mapped := map[int]string{}
	for _, text := range slices.Backward(file.Summary.IDs) {
		name, id, _ := strings.Cut(text, "=")
		if at, found := places[name]; found {
			mapped[at] = id
		}
	}
	for _, text := range file.Meters {
		if text == "*" {
			continue
		}
		name, id, given := strings.Cut(text, "=")
		at, found := places[name]
		if !found {
			return nil, shell.Usage("--meter %s: the file has no such meter; --dry-run lists its meters", text)
		}
		if !given {
			id = cmp.Or(mapped[at], file.Series[at].ID)
		}
		if taken[id] {
			return nil, shell.Usage("--meter names the id %s twice", id)
		}
		taken[id], chosen[at], list = true, true, append(list, NamedSeries{ID: id, Series: file.Series[at]})
	}
	if len(file.Meters) > 0 && !slices.Contains(file.Meters, "*") {
		return list, nil
	}
	for i, s := range file.Series {
		if chosen[i] {
			continue
		}
		id := cmp.Or(mapped[i], s.ID)
		if taken[id] {
			return nil, shell.Usage("--meter or the mapping gives the id %s, which another meter of the file has", id)
		}
		taken[id], list = true, append(list, NamedSeries{ID: id, Series: s})
	}
	return list, nil
}

// UseRegistered gives a meter the id that an earlier release has derived from the file, if only that one is registered.
func UseRegistered(c *cli.Context, named []NamedSeries) error {
	var ids []string
	for _, n := range named {
		if n.hasFormerID() {
			ids = append(ids, n.ID, n.Series.FormerID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	meters, err := narrow.Meters(ctx, node, ids)
	if err != nil {
		return err
	}
	for i, n := range named {
		_, hasOwn := meters[n.ID]
		if _, hasFormer := meters[n.Series.FormerID]; n.hasFormerID() && hasFormer && !hasOwn {
			named[i].ID = n.Series.FormerID
		}
	}
	return nil
}

// hasFormerID reports whether the id is derived from the file, and another one may have been.
func (n NamedSeries) hasFormerID() bool { return n.Series.FormerID != "" && n.ID == n.Series.ID }
