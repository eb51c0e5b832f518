package client

import (
	"context"
	"fmt"
	"io"
	"net/url"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Signer builds and signs commands.
//
// Deprecated: Use [command.Signer].
type Signer = command.Signer

// Reading is the register of a meter at one moment.
//
// Deprecated: Use [command.Reading].
type Reading = command.Reading

// MeterLane returns the lane of a meter.
//
// Deprecated: Use [command.MeterLane].
func MeterLane(meter string) string { return command.MeterLane(meter) }

// ReadKey reads the file of a private signing key.
//
// Deprecated: Use [keytext.ReadSigningKey].
func ReadKey(path string) (ed25519.PrivateKey, error) { return keytext.ReadSigningKey(path) }

// ParseKey decodes the text of a private signing key file.
//
// Deprecated: Use [keytext.ParseSigningKey].
func ParseKey(text string) (ed25519.PrivateKey, error) { return keytext.ParseSigningKey(text) }

// Await waits until a cosigned checkpoint covers the outcome of a command.
//
// Deprecated: Use [Client.AwaitFinal].
func (c *Client) Await(ctx context.Context, id envelope.Identity) (Outcome, error) {
	return c.AwaitFinal(ctx, id)
}

// Open reads a document of any length.
//
// Deprecated: Use [Client.GetStream].
func (c *Client) Open(ctx context.Context, path string, query url.Values) (io.ReadCloser, error) {
	return c.GetStream(ctx, path, query)
}

// Evidence verifies receipts without a network.
//
// Deprecated: Use [receipt.Verifier].
type Evidence struct{ verifier *receipt.Verifier }

// EvidenceOf trusts a genesis and the chain of the committee's changes, which is "" if there were none.
//
// Deprecated: Use [receipt.TrustGenesis].
func EvidenceOf(g *genesis.Signed, chain string) (*Evidence, error) {
	return evidenceFrom(receipt.TrustGenesis(g, chain))
}

// Evidence fetches the policy chain and checks it against the genesis of the client.
//
// Deprecated: Use [Client.Verifier].
func (c *Client) Evidence(ctx context.Context) (*Evidence, error) {
	return evidenceFrom(c.Verifier(ctx))
}

func evidenceFrom(v *receipt.Verifier, err error) (*Evidence, error) {
	if err != nil {
		return nil, err
	}
	return &Evidence{v}, nil
}

// Proven is a receipt that a committee cosigned.
//
// Deprecated: Use [receipt.Proven].
type Proven struct {
	Kind string
	// Body is a pointer to the receipt's type, e.g. *fsm.SettlementReceipt. It is nil for an unknown kind.
	Body      any
	Leaf      uint64 // its number in the journal
	Size      uint64 // of the checkpoint
	Cosigners []string
}

// Verify checks a receipt file. A proven leaf that is no receipt is an error.
//
// Deprecated: Use [receipt.Verifier.Verify].
func (e *Evidence) Verify(file []byte) (Proven, error) {
	p, err := e.verifier.Verify(file)
	if err != nil {
		return Proven{}, err
	}
	if p.Text[0] != fsm.LeafReceipt {
		return Proven{}, fmt.Errorf("leaf %d is proven, but no receipt", p.Leaf)
	}
	return Proven{Kind: p.Kind, Body: p.Body, Leaf: p.Leaf, Size: p.Size, Cosigners: p.Cosigners}, nil
}
