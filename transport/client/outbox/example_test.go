package outbox_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"time"

	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

// A gateway stores a measurement and prints each change of its status, until Ctrl-C.
// Run it in the directory of tallyvault dev.
func Example() {
	c, err := client.Open("genesis.json", "sunny.key", client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	box, err := outbox.Open(outbox.Config{
		Path: "sunny.outbox", Cluster: c, Signer: c.Signer(), Provider: "sunny",
		OnChange: func(f outbox.Status) { fmt.Println(f.Meter, f.Register, f.Stage) },
	})
	if err != nil {
		log.Fatal(err)
	}
	defer box.Close()
	if err := box.Store(outbox.Measurement{Market: "energy", Meter: "roof-1", Register: 1_004_000, MeasuredAt: time.Now()}); err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := box.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
