//go:build system

package browser

import (
	"context"
	"fmt"
	"html"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// perKind bounds the pages of one kind that a crawl opens.
const perKind = 4

var (
	references = regexp.MustCompile(`<a [^>]*href="([^"]+)"`)
	objects    = regexp.MustCompile(`^/(markets|providers|payers|payments|journal|papers|proofs|meters|agreements|settlements|transfers)/.+`)
	values     = regexp.MustCompile(`=[^&]*`)
)

// crawl follows the links of a site from its first page. It returns one address for each kind of page, without
// files of data, and reports links that lead nowhere.
func crawl(t *testing.T, first string) map[string]string {
	t.Helper()
	root := strings.TrimSuffix(first, "/")
	site := root[:strings.Index(root[len("http://"):], "/")+len("http://")]
	queue, opened, kinds := []string{first}, map[string]int{}, map[string]string{}
	from := map[string]string{first: "the address bar"}
	for len(queue) > 0 {
		address := queue[0]
		queue = queue[1:]
		kind := values.ReplaceAllString(objects.ReplaceAllString(address[len(root):], "/$1/*"), "")
		if opened[kind]++; opened[kind] > perKind {
			continue
		}
		status, text := get(t, address)
		if status != 200 {
			t.Errorf("%s links to %s, which has status %d", from[address], address[len(root):], status)
			continue
		}
		if isPage := strings.Contains(text, "<html"); isPage && kinds[kind] == "" {
			kinds[kind] = address
		}
		for _, found := range references.FindAllStringSubmatch(text, -1) {
			next := site + html.UnescapeString(found[1])
			if strings.HasPrefix(next, root+"/") && from[next] == "" {
				from[next] = address[len(root):]
				queue = append(queue, next)
			}
		}
	}
	return kinds
}

func TestLinksLeadToPages(t *testing.T) {
	for _, who := range []string{admin, provider, payer, "oracle-a"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			if kinds := crawl(t, shared.pagesOf(t, who)); len(kinds) < 8 {
				t.Errorf("there are few pages: %v", kinds)
			}
		})
	}
}

// TestPagesForEverybody looks at one page of each kind, in both colours and widths.
func TestPagesForEverybody(t *testing.T) {
	t.Parallel()
	axe, err := os.ReadFile(os.Getenv("AXE"))
	if err != nil {
		fmt.Println("SKIPPED: AXE names no file, so nobody looks for barriers")
	}
	ctx, kinds := shared.tab(t), crawl(t, shared.pagesOf(t, admin))
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		if path, _, filtered := strings.Cut(kind, "?"); filtered && kinds[path] != "" || strings.HasPrefix(kind, "/papers/") || strings.HasPrefix(kind, "/proofs/") {
			continue // another list of the same page, or a file, which TestReceiptWithoutNetwork opens
		}
		do(t, ctx, chromedp.Navigate(kinds[kind]))
		if axe != nil {
			value[int](t, ctx, string(axe)+";0")
		}
		for _, width := range []int64{1280, 390} {
			for _, colour := range []string{"light", "dark"} {
				look(t, ctx, kind, width, colour)
				if axe != nil {
					barriers(t, ctx, fmt.Sprintf("%s at %d px, %s", kind, width, colour), colour == "dark")
				}
			}
		}
	}
}

// look shows a page at a width and in a colour, and reports what is wider than the screen.
func look(t *testing.T, ctx context.Context, kind string, width int64, colour string) {
	t.Helper()
	do(t, ctx, chromedp.EmulateViewport(width, 900))
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: colour}}}
	if _, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, media); err != nil {
		t.Fatal(err)
	}
	wide := value[[]string](t, ctx, fmt.Sprintf(`document.scrollingElement.scrollWidth <= %[1]d ? [] : [String(document.scrollingElement.scrollWidth)].concat(
		[...document.querySelectorAll("body *")].filter(e => e.getBoundingClientRect().right > %[1]d + 1).slice(0, 3).map(e => e.outerHTML.slice(0, 200)))`, width))
	if len(wide) > 0 {
		t.Errorf("%s is wider than %d px: %s", kind, width, strings.Join(wide, "\n"))
	}
	if *pictures == "" {
		return
	}
	picture, err := chromedp.Run(ctx, chromedp.FullScreenshot(90))
	if err != nil {
		t.Fatal(err)
	}
	name := strings.Trim(regexp.MustCompile(`\W+`).ReplaceAllString(kind, "-"), "-")
	if err := os.WriteFile(filepath.Join(*pictures, fmt.Sprintf("%s-%d-%s.jpg", name, width, colour)), picture, 0o600); err != nil {
		t.Fatal(err)
	}
}

// barriers reports what axe finds. In the second colour, only the contrast can be different.
func barriers(t *testing.T, ctx context.Context, name string, contrast bool) {
	t.Helper()
	script := `axe.run(document, ` + map[bool]string{true: `{ runOnly: ["color-contrast"] }`, false: `{}`}[contrast] + `)
		.then(r => r.violations.map(v => v.id + ": " + v.nodes.map(n => n.html).slice(0, 3).join(" ")))`
	for _, found := range value[[]string](t, ctx, script) {
		t.Errorf("%s: %s", name, found)
	}
}
