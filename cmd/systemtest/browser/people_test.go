//go:build system

package browser

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// focused describes the element with the focus, and whether people see that it has the focus.
const focused = `(() => {
	const e = document.activeElement, box = e.getBoundingClientRect(), style = getComputedStyle(e);
	return [e.textContent.trim() || e.name || e.tagName, String(box.width > 1 && box.height > 1 && style.outlineStyle !== "none" && parseFloat(style.outlineWidth) >= 2)];
})()`

func TestKeyboard(t *testing.T) {
	t.Parallel()
	ctx := shared.tab(t)
	do(t, ctx, chromedp.Navigate(shared.pagesOf(t, admin)), chromedp.KeyEvent(kb.Tab))
	if first := value[[]string](t, ctx, focused); first[0] != "To the content" || first[1] != "true" {
		t.Errorf("the first stop is %v, not a visible link to the content", first)
	}
	searched := false
	for range 20 {
		do(t, ctx, chromedp.KeyEvent(kb.Tab))
		stop := value[[]string](t, ctx, focused)
		if stop[1] != "true" {
			t.Errorf("nobody sees that %q has the focus", stop[0])
		}
		if searched = stop[0] == "q"; searched {
			break
		}
	}
	if !searched {
		t.Fatal("the search field cannot be reached")
	}
	if _, err := chromedp.RunResponse(ctx, chromedp.KeyEvent(provider+kb.Enter)); err != nil {
		t.Fatal(err)
	}
	if address := value[string](t, ctx, `location.pathname`); !strings.HasSuffix(address, "/providers/"+provider) {
		t.Errorf("the search for a provider ends at %s", address)
	}
}

func TestSkipLink(t *testing.T) {
	t.Parallel()
	ctx := shared.tab(t)
	do(t, ctx, chromedp.Navigate(shared.pagesOf(t, admin)+"providers"), chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Enter), chromedp.KeyEvent(kb.Tab))
	if !value[bool](t, ctx, `document.querySelector("main").contains(document.activeElement)`) {
		t.Errorf("after the link to the content, the focus is at %v", value[[]string](t, ctx, focused))
	}
}

func TestPrint(t *testing.T) {
	t.Parallel()
	ctx := shared.tab(t)
	do(t, ctx, chromedp.Navigate(shared.pagesOf(t, admin)+"providers/"+provider))
	media := emulation.SetEmulatedMediaParams{Media: "print", Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}}}
	if _, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, media); err != nil {
		t.Fatal(err)
	}
	if value[bool](t, ctx, `document.querySelector("nav").checkVisibility() || document.querySelector("footer").checkVisibility()`) {
		t.Error("the navigation is printed")
	}
	if ink := value[string](t, ctx, `getComputedStyle(document.querySelector("h1")).color`); luminance(ink) > 100 {
		t.Errorf("the text is printed in %s", ink)
	}
	if _, err := chromedp.Run(ctx, chromedp.PrintToPDF()); err != nil {
		t.Error(err)
	}
}

// luminance returns the first part of a grey, such as that of rgb(29, 37, 35).
func luminance(colour string) int {
	n := 0
	for _, digit := range regexp.MustCompile(`\d+`).FindString(colour) {
		n = 10*n + int(digit-'0')
	}
	return n
}

func TestWithoutScripts(t *testing.T) {
	t.Parallel()
	ctx := shared.tab(t)
	if _, err := chromedp.Call(ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true}); err != nil {
		t.Fatal(err)
	}
	do(t, ctx, chromedp.Navigate(shared.pagesOf(t, admin)))
	click(t, ctx, "/members")
	click(t, ctx, "/providers/"+provider)
	shown, err := chromedp.Run(ctx, chromedp.Text(chromedp.CSS("main")))
	if err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`As of \d+ \w+ \d{4}, \d\d:\d\d(:\d\d)? UTC`).MatchString(shown) {
		t.Errorf("without scripts, the page does not say of when it is:\n%s", shown)
	}
}
