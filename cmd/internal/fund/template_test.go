package fund

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimfile"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// readWorkbook reads a sheet as a form gives it, on a computer without a folder for temporary files.
func (w *world) readWorkbook(n claim.Name, s table.Sheet) (claimfile.File, error) {
	w.t.Setenv("TMPDIR", os.DevNull)
	var file bytes.Buffer
	store := userfiles.NewMemory(1 << 20)
	if err := errors.Join(s.Write(&file, "a.xlsx"), store.Give("a.xlsx", &file)); err != nil {
		w.t.Fatal(err)
	}
	return claimfile.Read(&meterdata.File{Store: store, Name: "a.xlsx"}, RequestOf(w.answers(), n.Month))
}

func TestTheTemplateHasTheMetersThatCanBeClaimed(t *testing.T) {
	w, december, january := newWorld(t, "vera"), nameOf("2027-12"), nameOf("2028-01")
	houses := func(n claim.Name) string {
		ids := words.Each(Template(w.answers(), n.Month).Rows, func(row []string) string { return row[0] })
		return strings.Join(slices.DeleteFunc(ids, func(id string) bool { return id != "h-1" && id != "h-2" && id != "h-3" }), " ")
	}
	w.passUntil(december)
	sheet := Template(w.answers(), december.Month)
	if file, err := w.readWorkbook(december, sheet); err == nil && len(file.Problems) == 0 {
		t.Error("a sheet that nobody has filled is a claim")
	}
	for _, row := range sheet.Rows[1:] {
		switch {
		case strings.HasPrefix(row[0], "e-"):
			row[2] = "10"
		case row[0] == "h-1", row[0] == "h-2":
			row[3] = "1"
		default:
			row[3] = "0"
		}
	}
	carryOut(w, "sola", Submit(w.answers(), must(w.readWorkbook(december, sheet)), december.Month, unlimited))
	if claimed := w.claim(december).Amounts.Claimed; claimed != "10300" {
		t.Errorf("30 kWh and two houses are claimed with %s cents", claimed)
	}
	if own, next := houses(december), houses(january); own != "h-1 h-2 h-3" || next != "h-3" {
		t.Errorf("before the verdict, a correction has the houses %q, and the next month %q", own, next)
	}
	carryOut(w, "vera", w.sign(december, "h-2 Eligible=0 Reason=not_working"))
	w.passUntil(january)
	if next, before := houses(january), houses(nameOf("2027-11")); next != "h-2 h-3" || before != "" {
		t.Errorf("the next month has the houses %q, and one before the start %q", next, before)
	}
	if file, err := w.readWorkbook(january, sheet); err == nil && len(file.Problems) == 0 {
		t.Error("the sheet of December is a claim for January")
	}
}

func TestAnUploadedExportNeedsNoTemporaryFile(t *testing.T) {
	w, december := newWorld(t, "vera"), nameOf("2027-12")
	w.passUntil(december)
	export := table.Sheet{Rows: [][]string{{"Meter", "Start", "Energy (kWh)"}}}
	for hour := range 48 {
		at := date("2027-12-01").Add(time.Duration(hour) * time.Hour)
		export.Rows = append(export.Rows, []string{"e-1", at.Format(time.RFC3339), fmt.Sprint(hour % 2)})
	}
	carryOut(w, "sola", Submit(w.answers(), must(w.readWorkbook(december, export)), december.Month, unlimited))
	if claimed := w.claim(december).Amounts.Claimed; claimed != "240" {
		t.Errorf("24 kWh are claimed with %s cents", claimed)
	}
}
