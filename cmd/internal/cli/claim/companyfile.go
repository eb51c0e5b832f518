package claim

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimfile"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// fileFlags describe a company's file: those of the importer, and the decisions that only a claim needs.
func fileFlags() []cli.Flag {
	return append(importer.FormatFlags(),
		&cli.StringSliceFlag{Name: "meter", Usage: "`NAME[=ID]` of a meter in the file and its ID in the cluster, repeatable; '*' adds all others (default: all meters)"},
		&cli.StringSliceFlag{Name: "add-column", Usage: "`COLUMN` of a sheet whose values are added to those of --value-column, such as a second tariff; repeatable"},
		&cli.StringFlag{Name: "factor-column", Usage: "`COLUMN` of a sheet that multiplies the values of its row, such as the ratio of a current transformer"},
		&cli.StringSliceFlag{Name: "count-status", Usage: "`WORD` of a status with which a row is claimed, such as estimated; repeatable"},
		&cli.StringSliceFlag{Name: "skip-status", Usage: "`WORD` of a status with which a row is skipped, such as faulty; repeatable"},
		&cli.StringSliceFlag{Name: "channel", Usage: "`NAME` of the channel that is claimed if a meter has several, such as import, e1 or a tariff; repeat it for their sum"},
		importer.SettingFlag("other-months", "`ACTION` for the values of other months"),
		importer.SettingFlag("unusable-rows", "`ACTION` for the unusable rows of an export"),
		importer.SettingFlag("count-from", "`SOURCE` of a counter's starting value, if its first reading and the cluster's register leave that ambiguous"),
		importer.SaveFormatFlag(),
	)
}

// readCompanyFile reads the file of claim submit, with its confirmed mapping. It asks the questions that the file leaves open.
func (r *run) readCompanyFile(provider string, request claimfile.Request) (claimfile.File, error) {
	if err := importer.RejectRepeats(r.c, func(string) bool { return true }); err != nil {
		return claimfile.File{}, err
	}
	source, err := importer.NewSource(r.c)
	if err != nil {
		return claimfile.File{}, err
	}
	path := r.c.Args().First()
	request.Format = source.Format
	content := meterdata.File{Store: r.files(), Name: path}
	defer content.Close()
	read := func(flags []doubt.Flag, find doubt.Finder) (file claimfile.File, _ []doubt.Layout, err error) {
		answered := request
		if answered.Options, err = source.Options(flags, find); err != nil {
			return file, nil, err
		}
		file, err = claimfile.Read(&content, answered)
		return file, file.Summary.Layouts, err
	}
	described := mapping.File[claimfile.File]{
		Path: path, Owner: mapping.Owner{Kind: mapping.Claim, Party: func() (string, error) { return provider, nil }},
		Read: read, Sum: request.Sum, IsSound: request.IsSound,
	}
	file, err := mapping.Read(r.c, importer.Describing(r.c, source, described, func(f claimfile.File) intervals.Summary { return f.Summary }))
	importer.PrintProblems(r.c, file.Summary)
	if err != nil {
		return file, shell.WithAdvice(fmt.Errorf("%s: %w", path, err), "Nothing was signed.")
	}
	if err := source.CheckFlags(r.c, file.Summary); err != nil {
		return file, err
	}
	for _, note := range file.Notes {
		if text, warns := strings.CutPrefix(note, "warning: "); warns { // energy is omitted, or may be misread
			shell.CautionOfInput(r.c, "%s", text)
		} else {
			r.say("%s\n", note)
		}
	}
	return file, nil
}
