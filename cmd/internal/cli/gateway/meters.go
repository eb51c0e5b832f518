package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/gateway"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/limited"
)

const maxFile = 16 << 20 // bytes

// columns are those of --file. Each has a flag of the same name, or stands for a repetition of it.
var columns = []table.Column{
	{Title: "meter", Also: []string{"meter id"}},
	{Title: "source", Optional: true},
	{Title: "topic", Optional: true},
	{Title: "field", Optional: true},
	{Title: "field-2", Also: []string{"field 2", "field2"}, Optional: true},
	{Title: "field-3", Also: []string{"field 3", "field3"}, Optional: true},
	{Title: "field-4", Also: []string{"field 4", "field4"}, Optional: true},
	{Title: "unit", Optional: true},
	{Title: "restarts", Optional: true},
	{Title: "credentials", Optional: true},
	{Title: "ca-file", Also: []string{"ca file"}, Optional: true},
}

// readMeters returns the meter of the flags, or those of --file. Its errors are usage errors, so that systemd does not
// restart the gateway with the same file.
func readMeters(c *cli.Context) ([]gateway.Meter, error) {
	usual := gateway.Meter{ID: c.String("meter"), Topic: c.String("topic"), Unit: c.String("unit"), Restarts: c.Bool("restarts")}
	usual.Fields = gateway.DistinctFields(fieldsOf(c))
	usual.Endpoint.Address, usual.Endpoint.Poll = c.String("source"), c.Duration("poll")
	usual.Endpoint.Credentials, usual.Endpoint.CAFile = c.String("credentials"), c.String("ca-file")
	if !c.IsSet("file") {
		if err := usual.Check(); err != nil {
			return nil, shell.Usage("%v", err)
		}
		return []gateway.Meter{usual}, nil
	}
	path := c.String("file")
	file, err := limited.ReadFile(path, maxFile)
	if err != nil {
		return nil, shell.Usage("--file: %v", err)
	}
	meters, err := parseMeters(file, filepath.Dir(path), usual)
	if err != nil {
		return nil, shell.Usage("%s: %v", path, err)
	}
	return meters, nil
}

// parseMeters reads a list of meters. Paths in it are relative to dir, and usual has the values for empty cells.
func parseMeters(file []byte, dir string, usual gateway.Meter) ([]gateway.Meter, error) {
	list, err := table.ListOptions{}.ReadList(file, columns)
	if err != nil {
		return nil, err
	}
	rows := slices.Concat(list.Rows, list.Totals) // a meter may be called total
	switch {
	case len(list.Ignored) > 0: // a flag would take the place of a misspelt column
		return nil, fmt.Errorf("unknown columns %.40q: use only meter, source, topic, field, field-2 to field-4, unit, restarts, credentials and ca-file", list.Ignored)
	case list.Short > 0:
		return nil, fmt.Errorf("line %d has fewer cells than the header, so the file may be cut off: complete the line", list.Short)
	case len(rows) == 0:
		return nil, errors.New("it lists no meters")
	case len(rows) > importer.MaxListedMeters:
		return nil, fmt.Errorf("it lists %d meters, more than %d: split it, and run a gateway for each part", len(rows), importer.MaxListedMeters)
	}
	meters := make([]gateway.Meter, len(rows))
	for i, row := range rows {
		if meters[i], err = meterIn(row, dir, usual); err != nil {
			return nil, fmt.Errorf("line %d: %w", row.Line, err)
		}
	}
	return meters, gateway.CheckDistinct(meters)
}

func meterIn(row table.Row, dir string, usual gateway.Meter) (gateway.Meter, error) {
	cells := map[string]string{}
	for i, column := range columns {
		cells[column.Title] = strings.TrimSpace(row.Cell(i))
	}
	id, err := intervals.MeterID(cells["meter"]) // as meter register --file derives it
	if err != nil {
		return usual, err
	}
	m := usual
	m.ID = id
	m.Topic = cmp.Or(cells["topic"], m.Topic)
	if cells["field"] == "" && cells["field-2"]+cells["field-3"]+cells["field-4"] != "" {
		return m, errors.New("the sum lacks its first part: fill the column field")
	}
	if cells["field"] != "" {
		m.Fields = gateway.DistinctFields([]string{cells["field"], cells["field-2"], cells["field-3"], cells["field-4"]})
	}
	if m.Restarts, err = yesOrNo(cells["restarts"], m.Restarts); err != nil {
		return m, err
	}
	m.Unit = cmp.Or(cells["unit"], m.Unit)
	m.Endpoint.Address = cmp.Or(cells["source"], m.Endpoint.Address)
	m.Endpoint.Credentials = cmp.Or(pathIn(dir, cells["credentials"]), m.Endpoint.Credentials)
	m.Endpoint.CAFile = cmp.Or(pathIn(dir, cells["ca-file"]), m.Endpoint.CAFile)
	return m, m.Check()
}

func yesOrNo(cell string, usual bool) (bool, error) {
	switch strings.ToLower(cell) {
	case "":
		return usual, nil
	case "yes", "true":
		return true, nil
	case "no", "false":
		return false, nil
	}
	return false, fmt.Errorf("restarts is %.40q: write yes or no", cell)
}

func pathIn(dir, path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}
