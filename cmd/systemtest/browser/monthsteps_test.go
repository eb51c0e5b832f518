//go:build system

package browser

import (
	"encoding/csv"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// founderStarts is the first start of a person whose key is in the genesis.
func founderStarts(t *testing.T, s *site, name string) newcomer {
	t.Helper()
	n := startWith(t, t.TempDir())
	n.pick(filepath.Join(s.dir, "genesis.json"))
	n.press("genesis", "Compare the short hash.")
	n.press("same", "Create or choose your key.")
	n.pick(filepath.Join(s.dir, name+".key"))
	n.press("choose", "You are registered.")
	n.press("enter", "This browser can act")
	return n
}

// includes checks that a text has some others. All white space counts as one space.
func includes(t *testing.T, text string, parts ...string) {
	t.Helper()
	flat := strings.Join(strings.Fields(text), " ")
	for _, part := range parts {
		if !strings.Contains(flat, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

// terminalWords matches a command or a flag.
var terminalWords = regexp.MustCompile(`.*(tallyvault [a-z]|\s--[a-z]).*`)

// awaitWork waits for the end of the program's work, and returns the text of the page.
func (p *person) awaitWork() (shown string) {
	p.t.Helper()
	rig.AwaitWithin(p.t, patience, "the end of the work", func() (err error) {
		shown, err = chromedp.Run(p.tab, chromedp.Evaluate[string](`document.readyState == "complete" ? document.querySelector("main").innerText : ""`))
		if err == nil && (shown == "" || strings.Contains(shown, "One moment.")) {
			return errors.New("the page is not ready: " + shown)
		}
		return err
	})
	return shown
}

// reads is awaitWork for a page that must have the texts, and nothing for a terminal.
func (n newcomer) reads(texts ...string) string {
	n.t.Helper()
	shown := n.awaitWork()
	includes(n.t, shown, texts...)
	if found := terminalWords.FindAllString(shown, -1); found != nil {
		n.t.Errorf("the page has words for a terminal: %q", found)
	}
	return shown
}

// sends presses a button, and reads the answer.
func (n newcomer) sends(button string, texts ...string) string {
	n.t.Helper()
	n.press(button)
	return n.reads(texts...)
}

// agrees sends a form, and signs each of its questions. The texts must be in one of them, or in the outcome.
func (n newcomer) agrees(form string, texts ...string) (questions int) {
	n.t.Helper()
	n.press(form)
	return n.signsAll(form, texts...)
}

func (n newcomer) signsAll(form string, texts ...string) (questions int) {
	n.t.Helper()
	pages := []string{n.reads("What you sign")}
	for ; strings.Contains(pages[questions], "read on this computer"); questions++ {
		n.sign()
		pages = append(pages, n.reads())
	}
	includes(n.t, strings.Join(pages, "\n"), texts...)
	usedForms.Store(form, true)
	return questions
}

// fetches sends a form that only reads, and returns the path of its file.
func (n newcomer) fetches(form string, texts ...string) string {
	n.t.Helper()
	path := n.downloads(form)
	n.reads(texts...)
	return path
}

// approves approves the oldest command that waits for her.
func (n newcomer) approves(texts ...string) {
	n.t.Helper()
	n.sees("/", "Approve or decline")
	n.reads()
	n.agrees("approve", append(texts, accepted)...)
}

// leavesNoTrace checks that a text is neither in her temporary files nor in the messages of her program.
func (n newcomer) leavesNoTrace(text string) {
	n.t.Helper()
	if strings.Contains(n.open.Output(), text) {
		n.t.Errorf("open has printed %q", text)
	}
	must(n.t, filepath.WalkDir(n.temp, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && strings.Contains(textOfFile(n.t, path), text) {
			n.t.Errorf("%s has %q", path, text)
		}
		return err
	}))
}

func textOfFile(t *testing.T, path string) string {
	t.Helper()
	file, err := os.ReadFile(path)
	must(t, err)
	return strings.TrimPrefix(string(file), "\ufeff")
}

// fileOfLines writes a file into a new folder, and returns its path.
func fileOfLines(t *testing.T, name string, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	return path
}

// sheetRow has the cells of a row by their titles.
type sheetRow map[string]string

// editSheet lets a function change each row of a CSV file, and returns the path of the changed copy.
func editSheet(t *testing.T, path string, change func(sheetRow)) string {
	t.Helper()
	records, err := csv.NewReader(strings.NewReader(textOfFile(t, path))).ReadAll()
	must(t, err)
	for _, cells := range records[1:] {
		row := sheetRow{}
		for i, title := range records[0] {
			row[title] = cells[i]
		}
		change(row)
		if len(row) != len(cells) {
			t.Fatalf("%v has a column that is none of %q", row, records[0])
		}
		for i, title := range records[0] {
			cells[i] = row[title]
		}
	}
	var changed strings.Builder
	must(t, csv.NewWriter(&changed).WriteAll(records))
	return fileOfLines(t, filepath.Base(path), strings.TrimSpace(changed.String()))
}
