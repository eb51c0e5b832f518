//go:build system

package browser

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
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
	deposits := 0
	rig.AwaitWithin(t, patience, "a newer page", func() error {
		if value[string](t, ctx, asOf) > first {
			return nil
		}
		deposits++ // the demo's own readings pause for minutes
		shared.typed(t, fmt.Sprintf("deposit --account treasury --amount 0.01 --reference live-%s-%d --submit --yes --wait-final "+
			"--key keys/admin-ann.key --key keys/admin-ben.key", first, deposits))
		return errors.New("it is as of " + first)
	})
	if !value[bool](t, ctx, `window.kept === document.querySelector("nav") && `+notice+` === ""`) {
		t.Error("the whole page was loaded again, or it says that it stopped")
	}
	for _, signal := range []struct {
		sent syscall.Signal
		says string
	}{
		{syscall.SIGSTOP, `/^This page stopped at \d\d:\d\d. It retries automatically.$/.test(` + notice + `)`},
		{syscall.SIGCONT, notice + ` === ""`},
		{syscall.SIGKILL, `/^This page stopped at/.test(` + notice + `)`},
	} {
		program.Signal(t, signal.sent)
		until(t, ctx, signal.says)
	}
}
