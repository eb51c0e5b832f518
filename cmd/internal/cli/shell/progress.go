package shell

import (
	"io"
	"os"

	"github.com/schollz/progressbar/v3"
	"github.com/urfave/cli/v2"
)

// Progress draws a progress bar on a page, or if standard error is a terminal.
type Progress struct {
	bar    *progressbar.ProgressBar
	page   Dialog
	things string
}

func NewProgress(c *cli.Context) *Progress { return NewProgressOf(c, "leaves") }

// NewProgressOf returns a bar that counts other things than leaves.
func NewProgressOf(c *cli.Context, things string) *Progress {
	stream := c.App.ErrWriter
	if queue, queued := stream.(interface{ Unwrap() io.Writer }); queued {
		stream = queue.Unwrap()
	}
	if stream != os.Stderr || !OnTerminal(os.Stderr) {
		return &Progress{page: dialogOf(c), things: things}
	}
	return &Progress{bar: progressbar.NewOptions64(-1,
		progressbar.OptionSetWriter(c.App.ErrWriter), progressbar.OptionSetDescription(things),
		progressbar.OptionShowCount(), progressbar.OptionShowIts(), progressbar.OptionClearOnFinish())}
}

func (p *Progress) Show(done, total uint64) {
	if p.page != nil {
		p.page.Progress(p.things, done, total)
	}
	if p.bar != nil {
		p.bar.ChangeMax64(int64(total))
		_ = p.bar.Set64(int64(done)) // the audit continues without a bar
	}
}

func (p *Progress) End() {
	if p.page != nil {
		p.page.Progress(p.things, 0, 0)
	}
	if p.bar != nil {
		_ = p.bar.Finish()
	}
}
