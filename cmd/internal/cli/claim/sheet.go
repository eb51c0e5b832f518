package claim

import (
	"bytes"
	"cmp"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
)

const maxSheet = 64 << 20 // bytes

func sheetCommand() *cli.Command {
	return &cli.Command{
		Name: "sheet", Usage: "export claims as a sheet to verify, contest or decide", ArgsUsage: "[CLAIM...]",
		Description: `Writes one row for each meter, as xlsx or CSV. Sort and filter it, and add any columns: they are
never sent. Leave Claim, Meter, Unit and Claimed as they are, and fill in your own columns:

   the verifier   Eligible, Reason and Visit, for "claim sign"
   the company    Contest, for "claim contest"
   the admins     Upheld, for "claim decide"

The column Before says that a row was sent again, or that its meter was struck out, refunded or
corrected in another month. A house begins with Eligible 0 if it was clawed back, or struck out as
duplicate, ineligible or sample.

With --sample, the sheet has the column Visit. On the computer that requested the sample, it also
has the lists of customers, and the column "Looks like" names houses with equal cells.

   tallyvault claim sheet --month 2026-11 --out check.xlsx
   tallyvault claim sheet grant/sola/2026-11 --sample samples \
      --out check.csv`,
		Flags:  append([]cli.Flag{monthFlag(), sampleFlag("its meters are marked"), shell.OutFlag("the sheet"), shell.ReaderKeyFlag(), shell.TypedJSONFlag()}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(func(c *cli.Context) error { return cmp.Or(needsClaims(c), checkSheetOutput(c)) }, "out"),
		Action: connected(writeSheet),
	}
}

func writeSheet(r *run) error {
	names, a, err := r.namedRows()
	if err != nil {
		return err
	}
	samples, drawn, err := r.samples(words.Each(names, claim.Name.String))
	if err == nil && len(samples) == 0 && shell.InPage(r.c) {
		samples, err = r.ownSamples(names, drawn)
	}
	if err != nil {
		return err
	}
	if fund.NeedsReadings(a) {
		if err := r.addVerified(&a); err != nil {
			return err
		}
	}
	if doubts := fund.Doubts(a, names); len(doubts) > 0 {
		shell.WarnOfInput(r.c, "ask the company for its figure of %s:\n%s", count(len(doubts), "row"), listed(doubts))
	}
	s := fund.SheetOf(a, names, drawn, r.money)
	if len(samples) > 0 {
		if s, err = r.withVisits(s, samples); err != nil {
			return err
		}
	}
	r.say("%s of %s.\n", count(len(s.Rows)-1, "row"), count(len(names), "claim"))
	return r.writeSheetOf(s, names...)
}

// writeSheetOf writes the sheet of some claims, and prints the JSON result.
func (r *run) writeSheetOf(s table.Sheet, names ...claim.Name) error {
	if err := r.write(s); err != nil {
		return err
	}
	return shell.PrintIfJSON(r.c, writtenSheet{File: r.c.String("out"), Rows: len(s.Rows) - 1, Claims: words.Each(names, claim.Name.String)})
}

func (r *run) write(s table.Sheet) error {
	var file bytes.Buffer
	if err := s.Write(&file, r.c.String("out")); err != nil {
		return err
	}
	if old, err := shell.ReadFile(r.c, r.c.String("out"), file.Len()); err == nil && bytes.Equal(old, file.Bytes()) {
		r.say("%s has this content already.\n", r.c.String("out"))
		return nil
	}
	return shell.WriteOutputFrom(r.c, &file)
}

// readSheet reads the file that the command line names.
func (r *run) readSheet(columns []table.Column) (fund.Sheet, error) {
	file, err := shell.ReadFile(r.c, r.c.Args().First(), maxSheet)
	if err != nil {
		return fund.Sheet{}, err
	}
	sheet, err := importer.ReadList(r.c, func(o table.ListOptions) (fund.Sheet, error) {
		return fund.ReadSheet(r.c.Args().First(), file, columns, o)
	}, fund.Sheet.Sum)
	if sheet.Hidden != "" {
		r.say("%s\n", sheet.Hidden)
	}
	if len(sheet.Unread) > 0 {
		r.say("Not read: the sheets %.40q, which lack the headers.\n", sheet.Unread)
	}
	return sheet, err
}

// readFilled reads a sheet that "claim sheet" wrote, and the rows of its claims.
func (r *run) readFilled(columns []table.Column) (sheet fund.Sheet, a fund.Answers, err error) {
	if sheet, err = r.readSheet(columns); err != nil {
		return sheet, a, err
	}
	a.Rows, err = r.rows(sheet.Claims())
	a.Money = r.money
	return sheet, a, err
}
