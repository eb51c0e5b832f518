//go:build system

package browser

import (
	"bytes"
	"context"
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
)

// settlement returns the address of the newest final receipt of a settlement.
func settlement(t *testing.T) (pages, leaf string) {
	t.Helper()
	pages = shared.pagesOf(t, admin)
	_, list := get(t, pages+"journal?kind=settlement")
	for _, found := range regexp.MustCompile(`/journal/(\d+)"`).FindAllStringSubmatch(list, -1) {
		if status, _ := get(t, pages+"proofs/"+found[1]); status == 200 {
			return pages, found[1]
		}
	}
	t.Fatal("there is no final settlement")
	return "", ""
}

// edit replaces the first match of a pattern in a receipt file, in or outside of its leaf.
func edit(t *testing.T, file, pattern, text string) string {
	t.Helper()
	leaf := regexp.MustCompile(`extra ([^\\\n]+)`).FindStringSubmatch(file)[1]
	words, err := base64.StdEncoding.DecodeString(leaf)
	if err != nil {
		t.Fatal(err)
	}
	changed := strings.Replace(file, leaf, base64.StdEncoding.EncodeToString(replaceFirst(words, pattern, text)), 1)
	if changed == file {
		changed = string(replaceFirst([]byte(file), pattern, text))
	}
	if changed == file {
		t.Fatalf("there is no %s in the file", pattern)
	}
	return changed
}

func replaceFirst(text []byte, pattern, by string) []byte {
	at := regexp.MustCompile(pattern).FindSubmatchIndex(text)
	if at == nil {
		return text
	}
	return bytes.Join([][]byte{text[:at[2]], []byte(by), text[at[3]:]}, nil)
}

// alterations change a group of the file; each must be refused with a reason.
var alterations = []struct{ name, pattern, by, reason string }{
	{"leaf", `"net":"(\d+)"`, "987654", "inclusion"},
	{"index", `\\nindex (\d+)`, "3", "inclusion|proof path"},
	{"checkpoint", `\\n\\n\w+/[^\\]+\\n(\d+)\\n`, "999999", "signature"},
	{"signature", `— \S+/node-\w \S{20}(....)`, "AAAA", "signature"},
	{"policy", `witness node-a \S{60}(....)`, "AAAA", "policy"},
	{"threshold", `group committee (\d)`, "9", "policy"},
}

// TestReceiptWithoutNetwork opens a receipt that was saved as a page, and altered copies of it.
func TestReceiptWithoutNetwork(t *testing.T) {
	t.Parallel()
	pages, leaf := settlement(t)
	status, file := get(t, pages+"papers/"+leaf)
	if status != 200 {
		t.Fatalf("receipt %s as a page has status %d", leaf, status)
	}
	ctx := shared.tab(t)
	offline := network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: []*network.Conditions{{Offline: true}}}
	if _, err := chromedp.Call(ctx, network.EmulateNetworkConditionsByRule, offline); err != nil {
		t.Fatal(err)
	}
	shown := openFile(t, ctx, file)
	figure := regexp.MustCompile(`\d+\.\d\d`).FindString(shown)
	if !strings.Contains(shown, "this receipt is genuine") || figure == "" {
		t.Fatalf("the receipt shows:\n%s", shown)
	}
	// Other decimals multiply each amount, so they change the digits that people compare with the page of the nodes.
	groups := regexp.MustCompile(`([0-9a-f]{4} ){3}[0-9a-f]{4}`)
	if _, nodes := get(t, pages+"nodes"); !groups.MatchString(shown) || !strings.Contains(nodes, groups.FindString(shown)) {
		t.Errorf("the page of the nodes does not have the digits to compare:\n%s", shown)
	}
	if more := openFile(t, ctx, edit(t, file, `"symbol":"\w+","decimals":(\d)`, "0")); groups.FindString(more) == groups.FindString(shown) {
		t.Errorf("with other decimals, the receipt has the same digits to compare:\n%s", more)
	}
	for _, a := range alterations {
		shown := openFile(t, ctx, edit(t, file, a.pattern, a.by))
		if !strings.Contains(shown, "Do not trust this receipt") || !regexp.MustCompile(a.reason).MatchString(shown) {
			t.Errorf("with another %s, the receipt shows:\n%s", a.name, shown)
		}
		if strings.Contains(shown, figure) || strings.Contains(shown, "9,876.54") || strings.Contains(shown, provider) {
			t.Errorf("with another %s, figures are shown:\n%s", a.name, shown)
		}
	}
}

// openFile opens a page from a file and returns its text after the check.
func openFile(t *testing.T, ctx context.Context, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "receipt.html")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	do(t, ctx, chromedp.Navigate("file://"+path))
	until(t, ctx, `document.querySelector(".proof") !== null`)
	return value[string](t, ctx, `document.body.innerText`)
}

// TestCheckPage gives files to the page that checks receipts, by choosing and by dropping them.
func TestCheckPage(t *testing.T) {
	t.Parallel()
	pages, leaf := settlement(t)
	_, page := get(t, pages+"papers/"+leaf)
	_, proof := get(t, pages+"proofs/"+leaf)
	ctx, dir := shared.tab(t), t.TempDir()
	do(t, ctx, chromedp.Navigate(pages+"check"))
	for _, c := range []struct{ name, text, verdict string }{
		{"receipt.tlog-proof", proof, "this receipt is genuine"},
		{"cut.tlog-proof", proof[:len(proof)/2], "Do not trust this receipt"},
		{"receipt.html", page, "this receipt is genuine"},
		{"altered.html", edit(t, page, `"net":"(\d+)"`, "987654"), "Do not trust this receipt"},
		{"letter.html", "<p>Dear Sunny</p>", "is no receipt"},
		{"picture.png", "\x89PNG\xff\xfe", "is no receipt"},
	} {
		path := filepath.Join(dir, c.name)
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		do(t, ctx, chromedp.SetUploadFiles(chromedp.CSS("input[type=file]"), []string{path}))
		until(t, ctx, `document.querySelector("#check article").dataset.file === "`+c.name+`"`)
		if shown := value[string](t, ctx, `document.querySelector("#check article").innerText`); !strings.Contains(shown, c.verdict) {
			t.Errorf("%s shows:\n%s", c.name, shown)
		}
	}
	value[int](t, ctx, `fetch("proofs/`+leaf+`").then(r => r.text()).then(text => {
		const data = new DataTransfer();
		data.items.add(new File([text], "dropped"));
		document.querySelector("main h1").dispatchEvent(new DragEvent("drop", { dataTransfer: data, bubbles: true, cancelable: true }));
		return 0;
	})`)
	until(t, ctx, `document.querySelector("#check article").dataset.file === "dropped"`)
	if shown := value[string](t, ctx, `document.querySelector("#check article").innerText`); !strings.Contains(shown, "this receipt is genuine") {
		t.Errorf("the dropped receipt shows:\n%s", shown)
	}
}
