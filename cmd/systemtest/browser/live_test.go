//go:build system

package browser

import (
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestLivePage stops the program behind a page for a while, and ends it.
func TestLivePage(t *testing.T) {
	t.Parallel()
	address, program := open(t, shared.shell(t), "--no-browser", "--key", "keys/"+admin+".key")
	ctx := shared.tab(t)
	do(t, ctx, chromedp.Navigate(address+"journal"))
	value[int](t, ctx, `window.kept = document.querySelector("nav"), 0`)
	const asOf, notice = `document.querySelector(".asof time").dateTime`, `document.getElementById("live").textContent`
	first := value[string](t, ctx, asOf)
	until(t, ctx, asOf+` > "`+first+`"`)
	if !value[bool](t, ctx, `window.kept === document.querySelector("nav") && `+notice+` === ""`) {
		t.Error("the whole page was loaded again, or it says that it stopped")
	}
	for _, signal := range []struct {
		sent syscall.Signal
		says string
	}{
		{syscall.SIGSTOP, `/^This page stopped at \d\d:\d\d. It tries again by itself.$/.test(` + notice + `)`},
		{syscall.SIGCONT, notice + ` === ""`},
		{syscall.SIGKILL, `/^This page stopped at/.test(` + notice + `)`},
	} {
		program.Signal(t, signal.sent)
		until(t, ctx, signal.says)
	}
}
