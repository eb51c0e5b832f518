package importer

import (
	"errors"
	"fmt"
	"math/big"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Source has the description of a file of meter data that [FormatFlags] give.
type Source struct {
	Format meterdata.Format
	Given  intervals.Options // by the flags
	saved  intervals.Options // by --format; the flags have precedence
}

// NewSource parses the flags of [FormatFlags], and --meter and --strict if the command has them.
func NewSource(c *cli.Context) (Source, error) {
	if err := RejectRepeats(c, func(name string) bool { return strings.Contains(name, "-column") }); err != nil {
		return Source{}, err
	}
	format, saved, err := chooseFormat(c.String("format"))
	if err != nil {
		return Source{}, shell.Usage("--format: %v", err)
	}
	s := Source{Format: format, Given: intervals.Options{Strict: c.Bool("strict")}, saved: saved}
	for _, setting := range intervals.Settings() {
		for _, value := range flagValues(c, setting) {
			if err := s.Given.Set(setting.Name, value); err != nil {
				return Source{}, shell.Usage("--%s: %v", setting.Name, err)
			}
		}
	}
	return s, checkCSVFlags(c, format)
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

// Options returns the options with the answers to questions, which count like flags.
func (s Source) Options(answers []doubt.Flag) (intervals.Options, error) {
	o := s.Given
	for _, answer := range answers {
		if err := o.Set(answer.Name, answer.Value); err != nil {
			return o, fmt.Errorf("--%s: %w", answer.Name, err)
		}
	}
	o.Answer(s.saved)
	return o, nil
}

// Read reads a file with the answers to questions. It prints and saves nothing.
func (s Source) Read(path string, answers []doubt.Flag) (intervals.File, error) {
	o, err := s.Options(answers)
	if err != nil {
		return intervals.File{}, err
	}
	// The values have no pointers, so frequent collections cost little, and halve the memory for a large file.
	defer debug.SetGCPercent(debug.SetGCPercent(10))
	file, err := meterdata.ReadFile(path, s.Format, o)
	file.Meters = o.Meters
	return file, err
}

// ReadIntervals reads the file that the flags describe. On a terminal it asks the questions that the file leaves open.
func ReadIntervals(c *cli.Context, path string, limit intervals.Limit) (intervals.File, error) {
	source, err := NewSource(c)
	if err != nil {
		return intervals.File{}, err
	}
	source.Given.Limit = limit
	file, answers, err := shell.ReadAsking(c, doubt.Reader[intervals.File]{
		Read: func(answers []doubt.Flag) (intervals.File, error) { return source.Read(path, answers) },
		Sum:  SumOf,
	})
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
	return file, source.SaveFormat(c, answers, file.Summary)
}

// SumOf describes the energy of a file beside the answer to a question, such as "13.2 kWh import in 2 meters".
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
	text := strings.Join(sums, ", ") + " in " + phrase.Count(uint64(len(named)), "meter")
	if file.Summary.Day.Date != "" {
		text += ", with values on " + file.Summary.Day.Date
	}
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
