package client_test

import (
	"context"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A journal is read leaf by leaf, up to the newest checkpoint.
func ExampleClient_Journal() {
	node, certificates := startNode("one", "two", "three")
	defer node.Close()
	c, err := client.Dial(client.Config{URLs: []string{node.URL}, CA: certificates})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	journal, err := c.Journal(context.Background(), 20*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	err = journal.Leaves(0, journal.Size(), func(i uint64, leaf []byte) error {
		fmt.Printf("leaf %d of %d: %s\n", i, journal.Size(), leaf)
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// leaf 0 of 3: one
	// leaf 1 of 3: two
	// leaf 2 of 3: three
}

// startNode serves a journal of a few leaves, in place of a node.
func startNode(leaves ...string) (*httptest.Server, *x509.CertPool) {
	checkpoint := proof.Checkpoint{Origin: "example/0", Size: uint64(len(leaves))}
	var bundle []byte
	for _, leaf := range leaves {
		bundle = append(binary.BigEndian.AppendUint16(bundle, uint16(len(leaf))), leaf...)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/v1/checkpoint", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "%s\n— example/0 AAAA\n", checkpoint.Text())
	})
	mux.HandleFunc(fmt.Sprintf("/tile/entries/000.p/%d", len(leaves)), func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(bundle)
	})
	server := httptest.NewTLSServer(mux)
	certificates := x509.NewCertPool()
	certificates.AddCert(server.Certificate())
	return server, certificates
}

// A provider submits a reading, and waits until the committee has cosigned it.
// Run it in the directory of tallyvault dev.
func ExampleClient_SignAndSend() {
	sunny, err := client.Open("genesis.json", "sunny.key", client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer sunny.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	outcome, err := sunny.SignAndSend(ctx, &fsm.SubmitReading{
		Market: "energy", Meter: "roof-1", Register: 1_002_000, MeasuredAt: time.Now().UnixMilli(),
		Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	})
	if err != nil {
		log.Fatal(err) // a *client.Refused has the cause and the next step
	}
	if _, err := sunny.AwaitCheckpoint(ctx, outcome); err != nil {
		log.Fatal(err)
	}
	fmt.Println("reading", outcome.Result["number"], "is cosigned")
}

// A payer stores a withdrawal before sending it, so that it is never signed twice.
// Run it in the directory of tallyvault dev.
func ExampleClient_Send() {
	city, err := client.Open("genesis.json", "city.key", client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer city.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	const file = "withdrawal.json"
	if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) { // a later run sends the stored command
		signed, err := city.Sign(ctx, &fsm.Withdraw{Amount: fsm.Amount{Lo: 500}, Payee: "DE89370400440532013000"})
		if err != nil {
			log.Fatal(err)
		}
		if err := os.WriteFile(file, signed.JSON(), 0o600); err != nil { // a real program also syncs it to disk
			log.Fatal(err)
		}
	}
	stored, err := os.ReadFile(file)
	if err != nil {
		log.Fatal(err)
	}
	signed, err := command.Read(stored)
	if err != nil {
		log.Fatal(err)
	}
	outcome, err := city.Send(ctx, signed)
	switch {
	case errors.Is(err, client.ErrUnknown):
		fmt.Println("the outcome is unknown: run this program again")
	case err != nil:
		fmt.Println("refused:", err)
	default:
		fmt.Println("accepted:", outcome.Command)
	}
}

// A program that follows events saves the leaf of the last event that it has processed. After
// a restart it continues from there, at any node. Run it in the directory of tallyvault dev.
func ExampleClient_Follow() {
	sunny, err := client.Open("genesis.json", "sunny.key", client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer sunny.Close()
	position := uint64(0) // saved by the last run of the program
	filter := client.EventFilter{Kinds: []string{"settlement", "release", api.EventCheckpoint}, Provider: "sunny"}
	for event, err := range sunny.Follow(context.Background(), filter, position) {
		if err != nil {
			log.Fatal(err)
		}
		if event.Checkpoint != nil {
			fmt.Println("cosigned up to leaf", event.Checkpoint.Size)
		} else {
			fmt.Println(event.Kind, string(event.Receipt))
		}
		position = uint64(event.Leaf)
		fmt.Println("save", position)
	}
}
