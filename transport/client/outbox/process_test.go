package outbox

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
)

// life is a gateway over several runs, with crashes between them.
type life struct {
	t      *testing.T
	c      *committee
	random *rand.Rand
	path   string
	files  int
	stored map[string]Measurement // acknowledged by Store
}

// process is one run of the gateway's program.
type process struct {
	*life
	box    *Outbox
	cancel context.CancelFunc
	ended  chan error

	mu    sync.Mutex
	left  int  // steps until the crash; 0 means none
	dead  bool // has crashed: no more effects on disk or committee
	image string
}

func (p *process) start(c Config) {
	p.t.Helper()
	var err error
	if p.box, err = Open(c); err != nil {
		p.t.Fatal(err)
	}
	var ctx context.Context
	ctx, p.cancel = context.WithCancel(context.Background())
	go func() { p.ended <- p.box.Run(ctx) }()
}

func (l *life) next() string {
	l.files++
	return filepath.Join(filepath.Dir(l.path), fmt.Sprintf("outbox-%d", l.files))
}

// end stops the program. After a crash it continues with the disk of the crash.
func (p *process) end() {
	p.t.Helper()
	p.cancel()
	if err := <-p.ended; err != nil {
		p.t.Fatalf("the outbox ended: %v", err)
	}
	if err := p.box.Close(); err != nil {
		p.t.Fatal(err)
	}
	if p.image != "" {
		p.path = p.image
	}
}
