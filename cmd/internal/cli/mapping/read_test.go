package mapping

import (
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
)

// readWorkbook reads a workbook whose sheets have one header each, and returns the sheet that counts.
func readWorkbook(t *testing.T, headers map[string]string, party string, args ...string) (sheet string, err error) {
	t.Helper()
	read := func(flags []doubt.Flag, find doubt.Finder) (string, []doubt.Layout, error) {
		if len(flags) == 0 {
			var answers []doubt.Answer
			for name := range headers {
				answers = append(answers, doubt.With("worksheet", name))
			}
			return "", nil, doubt.Ask("several sheets", answers...)
		}
		layout := doubt.Layout{Headers: []string{headers[flags[0].Value]}, Mapping: slices.Clone(flags)}
		_, err := find(layout.Headers)
		return flags[0].Value, []doubt.Layout{layout}, err
	}
	app := cli.App{Writer: io.Discard, ErrWriter: io.Discard, Flags: append(Flags(), &cli.StringFlag{Name: "save"}, &cli.StringFlag{Name: "key"})}
	app.Action = func(c *cli.Context) error {
		f := File[string]{Owner: Owner{Kind: Meters}, Read: read, SaveFlag: "save", Save: func(string, []doubt.Flag, string) error { return nil }}
		if c.IsSet("save") {
			f.Flags = []doubt.Flag{{Name: "worksheet", Value: c.String("save")}}
		}
		sheet, err = Read(c, f)
		return nil
	}
	if failed := app.Run(append([]string{"tallyvault", "--key", party}, args...)); failed != nil {
		t.Fatal(failed)
	}
	return sheet, err
}

func TestAMappingChoosesOnlyTheOneSheetWithItsHeaders(t *testing.T) {
	t.Setenv(settings.DirVariable, t.TempDir())
	sheets := map[string]string{"Hours": "time", "Days": "day"}
	if _, err := readWorkbook(t, sheets, "a.key", "--save", "Hours"); err != nil {
		t.Fatal(err)
	}
	if sheet, err := readWorkbook(t, sheets, "a.key", "--require-mapping"); err != nil || sheet != "Hours" {
		t.Errorf("the same sheets: %q, %v", sheet, err)
	}
	if sheet, err := readWorkbook(t, sheets, "a.key"); !errors.As(err, new(*doubt.Question)) {
		t.Errorf("without the flag: %q, %v", sheet, err)
	}
	if sheet, err := readWorkbook(t, sheets, "b.key", "--require-mapping"); !errors.As(err, new(*doubt.Question)) {
		t.Errorf("another party: %q, %v", sheet, err)
	}
	sheets["Corrected"] = "time"
	if sheet, err := readWorkbook(t, sheets, "a.key", "--require-mapping"); !errors.As(err, new(*doubt.Question)) {
		t.Errorf("a second sheet with these headers: %q, %v", sheet, err)
	}
}

func TestADryRunCorrectsTheMappingOfItsKey(t *testing.T) {
	t.Setenv(settings.DirVariable, t.TempDir())
	layout := doubt.Layout{Headers: []string{"time"}}
	online := shelf{scope: settings.Scope{Kind: Meters, Cluster: "c1"}, key: "/a.key", party: func() (string, error) { return "ann", nil }}
	confirmed, err := online.mappingOf(layout)
	if err := errors.Join(err, settings.WriteMapping(confirmed)); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		key, saved string
		isOwn      bool
	}{{"/a.key", "", true}, {"", "/a.key", true}, {"/b.key", "/a.key", false}, {"", "", false}} {
		dry := shelf{scope: settings.Scope{Kind: Meters}, key: test.key, saved: test.saved, party: func() (string, error) { return test.key, nil }}
		found, notFound := dry.find(layout.Headers, false)
		corrected, err := dry.mappingOf(layout)
		if err = errors.Join(notFound, err); err != nil || (found != nil) != test.isOwn || (corrected.ID() == confirmed.ID()) != test.isOwn {
			t.Errorf("%+v: found %v, corrected %+v, %v", test, found, corrected, err)
		}
	}
}
