package client_test

import (
	"context"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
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

// The client sends a command until its outcome is known, then waits until it is final.
func ExampleClient_Submit() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	key, err := keytext.ReadSigningKey("sunny.key")
	if err != nil {
		log.Fatal(err)
	}
	text, err := os.ReadFile("genesis.json")
	if err != nil {
		log.Fatal(err)
	}
	g, err := genesis.Parse(text)
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.Dial(client.Config{URLs: []string{"https://node-a.example:7201", "https://node-b.example:7201"}, Genesis: g, Key: key})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	signer := command.Signer{Key: key, Cluster: g.Cluster}
	nonce, err := c.NextNonce(ctx, signer.KeyID(), command.MeterLane("roof-1"))
	if err != nil {
		log.Fatal(err)
	}
	e, err := signer.Reading(command.Reading{Market: "energy", Meter: "roof-1", Register: 1_200_500, MeasuredAt: c.Now()}, nonce, c.Now(), 4*time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	outcome, err := c.Submit(ctx, e)
	if err != nil {
		log.Fatal(err) // a *client.Refused has the cause and the next step
	}
	if _, err := c.AwaitFinal(ctx, e.Identity()); err != nil {
		log.Fatal(err)
	}
	fmt.Println("reading", outcome.Result["number"], "is final")
}

// A program that follows events saves the leaf of the last event that it has processed. After
// a restart it continues from there, at any node.
func ExampleClient_Follow() {
	text, err := os.ReadFile("genesis.json")
	if err != nil {
		log.Fatal(err)
	}
	g, err := genesis.Parse(text)
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.Dial(client.Config{URLs: []string{"https://node-a.example:7201", "https://node-b.example:7201"}, Genesis: g})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	position := uint64(0) // saved by the last run of the program
	filter := client.EventFilter{Kinds: []string{"settlement", "release", api.EventCheckpoint}, Provider: "sunny"}
	for event, err := range c.Follow(context.Background(), filter, position) {
		if err != nil {
			log.Fatal(err)
		}
		switch {
		case event.Checkpoint != nil:
			fmt.Println("final up to leaf", event.Checkpoint.Size)
		default:
			fmt.Println(event.Kind, string(event.Receipt))
		}
		position = uint64(event.Leaf)
		fmt.Println("save", position)
	}
}
