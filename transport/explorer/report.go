package explorer

import (
	"bytes"
	"fmt"
	"html"
	"html/template"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Report is the totals of some claims as one HTML file without a script, for screen and print.
type Report struct {
	Cluster, Title string
	Claims         []string // their names
	Symbol         string
	Digits         uint8       // behind the point
	Extent         Figure      // how complete the proofs are
	Caveat         string      // beside it
	LeftOut        []string    // claims without a verdict
	Headline       []ReportRow // with one figure each
	Tables         []ReportTable
	Limits         []string
}

// A Figure is a text in a [Report] that [ReportIn] finds again, as the reader sees it.
type Figure struct{ Key, Text string }

// AddedKey begins the key of a figure that reports of v1.2.0 lack. Its element has a mark, so that the verifier of that
// release skips it and still accepts the page.
const AddedKey = "added: "

// IsAdded reports whether the key begins with [AddedKey].
func (f Figure) IsAdded() bool { return strings.HasPrefix(f.Key, AddedKey) }

// ReportTable is a section of a [Report].
type ReportTable struct {
	Title   string
	Chart   []ReportBar
	Columns []string // of the name and of each figure
	Rows    []ReportRow
	Total   *ReportRow
}

// ReportRow is a row of a [ReportTable].
type ReportRow struct {
	Key              string // makes the name a figure, unless it is ""
	Name, Link, Note string
	Figures          []Figure
}

// ReportBar is the owed amount of a month, in minor units.
type ReportBar struct{ Month, Owed string }

// ReportFormat names the keys, texts and order of the figures in a report.
const ReportFormat = "tallyvault report v1"

// SavedReport has the parts of a report's file that a verifier can compare.
type SavedReport struct {
	Format  string   `json:"format"`
	LeftOut []string `json:"left_out,omitempty"`
	Claims  []string `json:"claims"`
	Symbol  string   `json:"symbol"`
	Digits  uint8    `json:"decimals"`
	Figures []Figure `json:"-"` // in the order of the page
}

// HTML returns the file.
func (r Report) HTML() ([]byte, error) {
	page, err := template.New("report.html").Funcs(template.FuncMap{"chart": r.chart, "rowOf": rowOf, "words": strings.Fields}).ParseFS(files, "pages/report.html")
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = page.Execute(&out, map[string]any{
		"Report": r, "Data": SavedReport{Format: ReportFormat, Claims: r.Claims, LeftOut: r.LeftOut, Symbol: r.Symbol, Digits: r.Digits},
		"Style":  template.CSS(style), //nolint:gosec // our own file
		"Policy": "default-src 'none'; style-src " + sourceHash(style),
	})
	if err != nil {
		return nil, fmt.Errorf("writing the report as a page: %w", err)
	}
	return out.Bytes(), nil
}

// A labelledRow has the titles of its figures, which a phone shows beside them.
type labelledRow struct {
	ReportRow
	Labels []string
}

// NameFigure returns the name of a row that has a key.
func (r labelledRow) NameFigure() Figure { return Figure{r.Key, r.Name} }

func rowOf(t ReportTable, row ReportRow) labelledRow { return labelledRow{row, t.Columns[1:]} }

func (r Report) chart(months []ReportBar) template.HTML {
	const height = 130
	money := phrase.Money{Symbol: r.Symbol, Decimals: r.Digits}
	var list []bar
	for _, m := range months {
		owed, _ := strconv.ParseFloat(m.Owed, 64) // it only gives the height
		list = append(list, bar{name: m.Month, title: m.Month + ": " + money.Amount(m.Owed), class: "s3", value: owed})
	}
	return bars(list, height, "The owed amount of each month, as in the table below", func(minor float64) string {
		return strings.TrimSuffix(money.Number(strconv.FormatFloat(minor, 'f', 0, 64)), "."+strings.Repeat("0", int(r.Digits)))
	})
}

// ReportIn reads a file that [Report.HTML] wrote. It returns false for other files.
func ReportIn(file []byte) (saved SavedReport, is bool) {
	if !dataIn(file, "report", &saved) {
		return saved, false
	}
	unmarked := strings.ReplaceAll(string(file), "<data data-added ", "<data ")
	for _, element := range strings.Split(unmarked, `<data value="`)[1:] {
		element, _, _ = strings.Cut(element, "</data>")
		key, text, _ := strings.Cut(element, `">`)
		saved.Figures = append(saved.Figures, Figure{html.UnescapeString(key), html.UnescapeString(text)})
	}
	return saved, true
}
