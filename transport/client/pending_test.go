package client_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

var pendingCluster = [16]byte{7}

func adminKey(n byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(append(make([]byte, 31), n))
}

func depositOf(t *testing.T, amount uint64, admins ...byte) envelope.Envelope {
	t.Helper()
	deposit := &fsm.Deposit{Account: "treasury", Asset: "BLOCK", Amount: fsm.Amount{Lo: amount}, Reference: "bank 1"}
	e, err := command.Signer{Key: adminKey(admins[0]), Cluster: pendingCluster}.BuildThreshold(deposit, [16]byte{1}, time.Now().Truncate(time.Hour), 24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range admins[1:] {
		e.Signatures = append(e.Signatures, envelope.Sign(adminKey(n), e.PayloadType, e.Payload))
	}
	return e
}

// pendingOn describes a command as a node would that believes all signatures.
func pendingOn(e envelope.Envelope, admins ...byte) api.PendingCommand {
	text := api.EnvelopeOf(e)
	p := api.PendingCommand{ID: e.Identity().String(), PayloadType: text.PayloadType, Payload: text.Payload, Required: 2}
	for i, n := range admins {
		p.Signed = append(p.Signed, api.Approval{Signature: text.Signatures[i], Principal: string('a' + rune(n)), PublicKey: publicHex(n)})
	}
	return p
}

func publicHex(n byte) string {
	const digits = "0123456789abcdef"
	var text []byte
	for _, b := range adminKey(n).Public().(ed25519.PublicKey) {
		text = append(text, digits[b>>4], digits[b&15])
	}
	return string(text)
}

func inboxWith(list ...api.PendingCommand) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.PendingCommands{Reader: "d", MaySign: true, Commands: list})
	}
}

// A node that lies cannot show another text under signatures of admins, remove a signature, or displace
// one with keys that it has invented.
func TestInboxOfLiars(t *testing.T) {
	honest := depositOf(t, 500, 1)
	more := depositOf(t, 500_000, 1)
	altered := pendingOn(more, 1)
	altered.ID, altered.Signed = honest.Identity().String(), pendingOn(honest, 1).Signed

	forged := pendingOn(honest, 1)
	forged.Signed[0].Sig = pendingOn(more, 1).Signed[0].Sig

	declined := pendingOn(honest)
	statement := api.Declined{Cluster: pendingCluster, Command: honest.Identity(), Reason: "no", At: 1}.Sign(adminKey(9))
	statement.Signatures[0].KeyID = honest.Signatures[0].KeyID
	declined.Declined = []api.Decline{{Principal: "b", PublicKey: publicHex(1), Statement: api.EnvelopeOf(statement)}}

	var many []byte
	for n := byte(100); n < 100+envelope.MaxSignatures; n++ {
		many = append(many, n)
	}
	invented := pendingOn(depositOf(t, 500, many...), many...)

	for name, lie := range map[string]api.PendingCommand{"altered": altered, "forged": forged, "declined": declined, "invented keys": invented} {
		c := clientOfAll(t, client.Config{Key: adminKey(4), Cluster: "07000000000000000000000000000000"}, inboxWith(lie), inboxWith(pendingOn(honest, 1)), inboxWith(pendingOn(honest, 1)))
		in, err := c.Inbox(t.Context())
		if err != nil || len(in.Commands) != 1 {
			t.Errorf("%s: %+v, %v", name, in, err)
			continue
		}
		got := in.Commands[0]
		if got.Command.Identity() != honest.Identity() || !slices.Contains(got.Command.Signatures, honest.Signatures[0]) || len(got.Declined) != 0 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// Signatures that were collected on different nodes are of one command.
func TestInboxMerges(t *testing.T) {
	c := clientOfAll(t, client.Config{}, inboxWith(pendingOn(depositOf(t, 5, 1), 1)), inboxWith(pendingOn(depositOf(t, 5, 1, 2), 1, 2)), inboxWith())
	in, err := c.Inbox(t.Context())
	if err != nil || len(in.Commands) != 1 || in.Commands[0].Missing() != 0 || len(in.Commands[0].Command.Signatures) != 2 {
		t.Errorf("%+v, %v", in, err)
	}
}

// An admin with two keys signs on one node while it is cut off, and declines on the others. Her decision
// wins here as it does on a node.
func TestInboxOfTwoKeys(t *testing.T) {
	e := depositOf(t, 5, 1, 2)
	signed, declined := pendingOn(e, 1, 2), pendingOn(e, 1)
	decision := api.Declined{Cluster: pendingCluster, Command: e.Identity(), Reason: "no", At: 1}.Sign(adminKey(9))
	declined.Declined = []api.Decline{{Principal: signed.Signed[1].Principal, PublicKey: publicHex(9), Statement: api.EnvelopeOf(decision)}}
	c := clientOfAll(t, client.Config{}, inboxWith(signed), inboxWith(declined), inboxWith(declined))
	in, err := c.Inbox(t.Context())
	if err != nil || len(in.Commands) != 1 || in.Commands[0].Missing() != 1 || len(in.Commands[0].Declined) != 1 {
		t.Errorf("%+v, %v", in, err)
	}
}

// The nodes that answer before two have agreed on the time must be asked again: a command may be only in their inboxes.
func TestInboxWithWrongClock(t *testing.T) {
	var arrived sync.WaitGroup
	var nodes []http.HandlerFunc
	for amount := range uint64(3) {
		arrived.Add(1)
		inbox := inboxWith(pendingOn(depositOf(t, amount+1, 1), 1))
		var requests atomic.Int32
		nodes = append(nodes, func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) > 1 {
				inbox(w, r)
				return
			}
			arrived.Done()
			arrived.Wait()
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"code":"Expired","fields":{"now":"%d"}}`, time.Now().Add(time.Hour).UnixMilli())
		})
	}
	c := clientOfAll(t, client.Config{Key: adminKey(4), Cluster: "07000000000000000000000000000000"}, nodes...)
	if in, err := c.Inbox(t.Context()); err != nil || len(in.Commands) != 3 || len(in.Failed) != 0 {
		t.Errorf("%d commands of 3; failed: %v; %v", len(in.Commands), in.Failed, err)
	}
}

func TestInboxWaitsForRateLimit(t *testing.T) {
	var requests atomic.Int32
	inbox := inboxWith(pendingOn(depositOf(t, 5, 1), 1))
	limited := func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) > 2 {
			inbox(w, r)
			return
		}
		w.WriteHeader(http.StatusTooManyRequests)
		fmt.Fprint(w, `{"code":"RateLimited","fields":{"retry_after_s":"0.01"}}`)
	}
	if in, err := clientOfAll(t, client.Config{}, limited, limited).Inbox(t.Context()); err != nil || len(in.Commands) != 1 || len(in.Failed) != 0 {
		t.Errorf("%+v, %v", in, err)
	}
}

// The admins can change the threshold of the genesis, so it comes from the nodes. One of three cannot change it.
func TestInboxTakesTheThresholdOfMostNodes(t *testing.T) {
	stating := func(required uint32) http.HandlerFunc {
		p := pendingOn(depositOf(t, 5, 1), 1)
		p.Required = required
		return inboxWith(p)
	}
	for _, lie := range []uint32{1, 64} {
		in, err := clientOfAll(t, client.Config{}, stating(lie), stating(3), stating(3)).Inbox(t.Context())
		if err != nil || len(in.Commands) != 1 || in.Commands[0].Required != 3 {
			t.Errorf("%+v, %v", in, err)
		}
	}
}
