package peer

import (
	"log/slog"
	"slices"
	"testing"
)

func TestDeprecatedRefused(t *testing.T) {
	r, refused := newRig(t, "north", "stranger"), newRefusals()
	north, err := New(Config{
		Cluster: cluster, Self: "north", Key: r.keys["north"], Members: r.members[:1], Listener: r.listens["north"],
		Refused: refused.add, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- north.Run() }()
	defer func() { north.Close(); <-ended }()
	stranger, _ := r.port("stranger", cluster, r.members)
	if got, err := get(t, stranger, "north"); err == nil {
		t.Errorf("a stranger is answered %q", got)
	}
	refused.wait(t, reasonUnknown)
	if !slices.Contains(Reasons(), reasonUnknown) {
		t.Errorf("the reasons are %v", Reasons())
	}
}
