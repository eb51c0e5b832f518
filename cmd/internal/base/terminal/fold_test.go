package terminal

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

func TestParagraphForAPipe(t *testing.T) {
	for _, c := range []struct {
		text   string
		width  int
		indent string
		want   string
	}{
		{"", 10, "", "\n"},
		{"one two three", 7, "", "one two\nthree\n"},
		{"one two three", 100, "", "one two three\n"},
		{"one two three", 7, "  ", "one two\n  three\n"},
		{"unbreakable word", 3, "", "unbreakable\nword\n"},
		{"äöü äöü", 7, "", "äöü äöü\n"},
	} {
		if got := None.Paragraph(c.text, c.width, c.indent); got != c.want {
			t.Errorf("%q in %d: %q, want %q", c.text, c.width, got, c.want)
		}
	}
}

func TestParagraphKeepsCommandsWhole(t *testing.T) {
	got := None.Paragraph("Record it: tallyvault deposit --amount 1.50 --reference 'a,  b' --post. Then wait.", 20, "")
	if want := "Record it:\ntallyvault deposit --amount 1.50 --reference 'a,  b' --post.\nThen wait.\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestFold(t *testing.T) {
	for _, c := range []struct {
		name       string
		width      Width
		text, want string
	}{
		{"pipe", None, "one  two \n", "one  two \n"},
		{"exact fit", 7, "äöü äöü\n\n", "äöü äöü\n\n"},
		{"hanging indent", 11, "  one two three four\nfive\n", "  one two\n    three\n    four\nfive\n"},
		{"label", 24, "by   admin ann, with her second key", "by   admin ann, with her\n     second key"},
		{"amount", 14, "She pays 25.00 EUR.", "She pays\n  25.00 EUR."},
		{"long id", 8, "id 0123456789abcdef ok", "id\n  0123456789abcdef\n  ok"},
		{"question", 15, "Sign this? [yes/no] ", "Sign this?\n  [yes/no] "},
		{"short quotation", 14, `title: "a  b c d"`, "title:\n  \"a  b c d\""},
		{"long quotation", 14, `for "one two three four"`, "for \"one two\n  > three\n  > four\""},
		{"wide characters", 8, "太陽 太陽", "太陽\n  太陽"},
		{"only spaces", 1, "   ", "   "},
	} {
		if got := c.width.Fold(c.text); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestFoldKeepsCommandsWhole(t *testing.T) {
	for _, typed := range []string{
		`tallyvault deposit --amount 1.50 --reference 'a,  "b' --post`,
		`tallyvault deposit --reference 'it'\''s a, b' --post`,
		`tallyvault deposit --reference "bank, 17" --post`,
		`tallyvault serve --dir . --genesis ../genesis.json --config ./a.conf --api https://[::1]:7201`,
		`echo "whsec_$(openssl rand -base64 32)"`,
		`sudo chown -R $(id -u) node-a`,
		`chmod 600 'my own file.key'`,
	} {
		if got, want := Width(20).Fold("Run: "+typed+". Then wait."), "Run:\n  "+typed+".\n  Then wait."; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestQuotedTextCannotPassForALine(t *testing.T) {
	for _, title := range []string{
		"X" + strings.Repeat(" ", 70) + "X  X",
		strings.Repeat("X", 200),
		strings.Repeat(`X" X\ `, 30),
		strings.Repeat("太X ", 50),
		"X tallyvault '" + strings.Repeat("X  ", 50) + "'",
	} {
		line := "  Pays tallyvault for " + strconv.Quote(title)
		for width := Width(30); width < 130; width++ {
			got := width.Fold(line)
			if !width.Fits(got) || strings.Count(got, "X") != strings.Count(title, "X") {
				t.Fatalf("in %d columns, text overflows or is lost:\n%s", width, got)
			}
			_, quoted, _ := strings.Cut(got, `"`)
			if strings.Count(quoted, "\n") != strings.Count(quoted, "\n    > ") {
				t.Fatalf("in %d columns, a row lacks its mark:\n%s", width, got)
			}
		}
	}
}

func TestParagraphIsBrokenOnce(t *testing.T) {
	const width Width = 9
	got := width.Fold(width.Paragraph("one two six ten", 11, ""))
	if want := "one two\n  six ten\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestFileHasNoWidth(t *testing.T) {
	file, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if width, _, ok := Size(file); ok || width != None {
		t.Errorf("width %d, terminal: %t", width, ok)
	}
}

// Folding may add only spaces, line breaks and the marks of quotations.
func FuzzFoldKeepsTheText(f *testing.F) {
	f.Add(`  25.00 EUR to sunny: "a \"long\" title"; next: tallyvault explain 'a  b' --key x.`, uint8(12))
	layout := strings.NewReplacer(" ", "", "\n", "", ">", "")
	f.Fuzz(func(t *testing.T, text string, width uint8) {
		if folded := Width(width).Fold(text); layout.Replace(folded) != layout.Replace(text) {
			t.Errorf("%q in %d columns became %q", text, width, folded)
		}
	})
}
