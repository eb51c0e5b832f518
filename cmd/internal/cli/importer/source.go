package importer

import (
	"errors"
	"fmt"
	"math/big"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Source has the description of a file of meter data that [FormatFlags] give.
type Source struct {
	Format meterdata.Format
	flags  []doubt.Flag
	named  mapping.Format    // by --format
	saved  intervals.Options // of that format; the flags have precedence
}

// NewSource parses the flags of [FormatFlags], and --meter if the command has it.
func NewSource(c *cli.Context) (Source, error) {
	var s Source
	if err := RejectRepeats(c, func(name string) bool { return strings.Contains(name, "-column") }); err != nil {
		return s, err
	}
	if err := s.chooseFormat(c.String("format")); err != nil {
		return s, shell.Usage("--format: %v", err)
	}
	for _, setting := range intervals.Settings() {
		for _, value := range flagValues(c, setting) {
			s.flags = append(s.flags, doubt.Flag{Name: setting.Name, Value: value})
		}
	}
	if _, err := s.Options(s.flags, nil); err != nil {
		return s, shell.Usage("%v", err)
	}
	return s, checkCSVFlags(c, s.Format)
}

func flagValues(c *cli.Context, setting intervals.Setting) []string {
	if setting.Repeatable {
		return c.StringSlice(setting.Name)
	}
	if value := c.String(setting.Name); value != "" {
		return []string{value}
	}
	return nil
}

// Options returns the options of some flags on top of the named format.
func (s Source) Options(flags []doubt.Flag, find doubt.Finder) (intervals.Options, error) {
	o := intervals.Options{Find: find, IsConfirmed: s.named.FitsAnyHeaders}
	for _, f := range flags {
		if err := o.Set(f.Name, f.Value); err != nil {
			return o, fmt.Errorf("--%s: %w", f.Name, err)
		}
		o.Flags = append(o.Flags, f.Name)
	}
	o.Answer(s.saved)
	return o, nil
}

// Describing completes a file with the flags of a source, and with --save-format. summary says how a reading came about.
func Describing[T any](c *cli.Context, s Source, f mapping.File[T], summary func(T) intervals.Summary) mapping.File[T] {
	f.Format, f.Flags = s.named, s.flags
	f.SaveFlag, f.FormatFlag = "save-format", "format"
	f.Save = func(reading T, flags []doubt.Flag, mappings string) error {
		return s.saveFormat(c, flags, summary(reading), mappings)
	}
	return f
}

// ReadIntervals reads the file that the flags describe, with its confirmed mapping. On a terminal it asks the questions
// that the file leaves open.
func ReadIntervals(c *cli.Context, path string, limit intervals.Limit) (intervals.File, error) {
	source, err := NewSource(c)
	if err != nil {
		return intervals.File{}, err
	}
	content := meterdata.File{Store: userfiles.Disk{}, Name: path}
	defer content.Close()
	read := func(flags []doubt.Flag, find doubt.Finder) (intervals.File, []doubt.Layout, error) {
		o, err := source.Options(flags, find)
		if err != nil {
			return intervals.File{}, nil, err
		}
		o.Limit, o.Strict = limit, c.Bool("strict")
		// The values have no pointers, so frequent collections cost little, and halve the memory for a large file.
		defer debug.SetGCPercent(debug.SetGCPercent(10))
		file, err := content.Read(source.Format, o)
		file.Meters = o.Meters
		return file, file.Summary.Layouts, err
	}
	owner := mapping.Owner{Kind: mapping.Meters}
	if c.IsSet("key") && !c.IsSet("input") { // a dry run of the agent needs no node
		owner.Party = func() (string, error) { return partyOf(c) }
	}
	described := mapping.File[intervals.File]{
		Path: path, Owner: owner, Read: read, Sum: SumOf,
		IsSound: func(file intervals.File) bool {
			_, err := SelectedMeters(file)
			return err == nil
		},
	}
	file, err := mapping.Read(c, Describing(c, source, described, func(f intervals.File) intervals.Summary { return f.Summary }))
	if err == nil {
		err = source.CheckFlags(c, file.Summary)
	}
	if err != nil {
		if s := file.Summary; s.Skipped > 1 || s.Skipped == 1 && !errors.Is(err, s.Errors[0]) { // the error may be the only problem
			PrintProblems(c, file.Summary)
		}
		return file, fmt.Errorf("%s: %w", path, err)
	}
	PrintProblems(c, file.Summary)
	return file, nil
}

// partyOf asks a node for the owner of --key.
func partyOf(c *cli.Context) (string, error) {
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return "", err
	}
	defer done()
	key, err := shell.KeyOwner(ctx, c, node)
	return key.Principal, err
}

// SumOf describes the energy of a file, such as "13.2 kWh import in 2 meters (roof, barn)".
func SumOf(file intervals.File) string {
	named, err := SelectedMeters(file)
	if err != nil {
		return err.Error()
	}
	var sums []string
	for _, direction := range directions {
		sum, found := new(big.Rat), false
		for _, n := range named {
			if n.Series.Direction == direction {
				sum.Add(sum, n.Series.KWh())
				found = true
			}
		}
		if found {
			sums = append(sums, strings.TrimSpace(intervals.FormatExact(sum)+" kWh "+string(direction)))
		}
	}
	const shown = 4
	ids := words.Each(named[:min(len(named), shown)], func(n NamedSeries) string { return n.ID })
	if len(named) > shown {
		ids = append(ids, "…")
	}
	at := func(ms int64) string { return time.UnixMilli(ms).In(file.Summary.Zone).Format("2006-01-02 15:04") }
	text := fmt.Sprintf("%s in %s (%s), from %s to %s", strings.Join(sums, ", "), phrase.Count(uint64(len(named)), "meter"),
		strings.Join(ids, ", "), at(file.Summary.From), at(file.Summary.To))
	if file.Summary.Skipped > 0 {
		text += "; " + phrase.Count(uint64(file.Summary.Skipped), "row") + " not used"
	}
	return text
}

// CheckFlags rejects the flags for CSV files if the content of the file has shown another format.
func (s Source) CheckFlags(c *cli.Context, read intervals.Summary) error {
	if s.Format != meterdata.Auto {
		return nil
	}
	return checkCSVFlags(c, meterdata.Format(read.Format))
}

// generalFlags are the settings that also apply to files other than CSV.
var generalFlags = []string{"tz", "meter", "worksheet", "count-status", "skip-status", "channel", "other-months", "unusable-rows", "count-from"}

// checkCSVFlags rejects flags that could contradict a file of another format.
func checkCSVFlags(c *cli.Context, f meterdata.Format) error {
	if f == meterdata.CSV || f == meterdata.Auto {
		return nil
	}
	for _, setting := range intervals.Settings() {
		if c.IsSet(setting.Name) && !slices.Contains(generalFlags, setting.Name) {
			return shell.Usage("--%s is for csv files; %s files contain this themselves", setting.Name, f)
		}
	}
	if c.IsSet("tz") && f == meterdata.NEM12 {
		shell.PrintMessage(c, "--tz is not needed: %s files define their time zone.\n", f)
	}
	return nil
}
