// Proposes a disbursement. Run it in the sandbox's directory.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

//nolint:forbidigo // an example prints and exits
func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ben, err := client.Open("genesis.json", "ben.key", client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer ben.Close()

	body := fsm.DisbursementBody{
		Title:       "New fuse",
		Destination: "provider/sunny",
		Amount:      fsm.Amount{Lo: 1250}, // 12.50 EUR
	}
	outcome, err := ben.SignAndSend(ctx, &fsm.Propose{DisbursementBody: body})
	if err != nil {
		log.Fatal(err)
	}
	d, err := client.Read(ctx, ben, api.GetDisbursement.Of(outcome.ID), nil)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(d.Title, d.Amount, d.Status)
}
