package inbox

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/api"
)

// item is a command with everything that admins have added to it. It does not change, except that
// fsm.VerifyCommands stores its results in the command.
type item struct {
	poster   string
	postedAt int64 // replicated time, unix ms
	command  *fsm.Command
	declined []envelope.Envelope
}

// with returns the item merged with more signatures and decisions. approvals has the values of the
// signatures on e.
func (i *item) with(v *fsm.View, e envelope.Envelope, approvals []fsm.Approval, declined []envelope.Envelope) (*item, *fsm.Refusal) {
	all := append(i.additions(v), signaturesOf(e, approvals)...)
	for _, d := range declined {
		if admin, err := decider(v, e.Identity(), d); err == nil {
			all = append(all, api.Addition{Admin: admin, Signature: d.Signatures[0], Decision: &d})
		}
	}
	merged := api.Merge(all)
	e.Signatures = nil
	for _, a := range slices.Concat(merged.Signed, merged.Withdrawn) {
		e.Signatures = append(e.Signatures, a.Signature)
	}
	command, refusal := fsm.FromEnvelope(e)
	if refusal != nil {
		return nil, refusal
	}
	next := &item{poster: i.poster, postedAt: i.postedAt, command: command}
	for _, d := range merged.Declined {
		next.declined = append(next.declined, *d.Decision)
	}
	return next, nil
}

// additions returns the signatures that count in a state, and the decisions.
func (i *item) additions(v *fsm.View) []api.Addition {
	if i.command == nil {
		return nil
	}
	approvals, _ := v.Approvals(i.command)
	all := signaturesOf(i.command.Envelope(), approvals)
	for _, d := range i.declined {
		if key, known := v.Key(d.Signatures[0].KeyID); known {
			all = append(all, api.Addition{Admin: key.Principal, Signature: d.Signatures[0], Decision: &d})
		}
	}
	return all
}

// signaturesOf returns the signatures on a command that count.
func signaturesOf(e envelope.Envelope, approvals []fsm.Approval) (all []api.Addition) {
	for n, a := range approvals {
		if a.Refusal == nil {
			all = append(all, api.Addition{Admin: a.Principal, Signature: e.Signatures[n]})
		}
	}
	return all
}

// decider returns the admin who has signed a decision about a command.
func decider(v *fsm.View, command envelope.Identity, d envelope.Envelope) (string, error) {
	if _, err := api.ReadDeclined(d, v.Cluster(), command); err != nil {
		return "", err
	}
	key, known := v.Key(d.Signatures[0].KeyID)
	if !known || key.Role != genesis.RoleAdmin || !key.LiveAt(v.Height()) {
		return "", fmt.Errorf("key %s is not that of an admin", d.Signatures[0].KeyID)
	}
	return key.Principal, api.VerifySignature(d, d.Signatures[0], publicKey(key))
}

func publicKey(key *fsm.Key) string {
	raw := key.Public()
	return hex.EncodeToString(raw[:])
}

// standing returns the command with the signatures that count now.
func (i *item) standing(v *fsm.View, withPayload bool) api.PendingCommand {
	header := i.command.ThresholdHeader()
	s := api.PendingCommand{
		ID: i.command.Identity().String(), PayloadType: i.command.Type.PayloadType(),
		Name: i.command.Name(), Size: uint32(len(i.command.Payload)), IssuedAt: header.IssuedAt, ExpiresAt: header.ExpiresAt,
		Signed: []api.Approval{}, Declined: []api.Decline{}, Required: v.AdminRules().Threshold,
	}
	if withPayload {
		s.Payload = api.EnvelopeOf(i.command.Envelope()).Payload
	}
	merged := api.Merge(i.additions(v))
	for _, d := range merged.Declined {
		s.Declined = append(s.Declined, api.Decline{Principal: d.Admin, PublicKey: publicOf(v, d), Statement: api.EnvelopeOf(*d.Decision)})
	}
	for _, a := range merged.Signed {
		s.Signed = append(s.Signed, api.Approval{Signature: api.SignatureOf(a.Signature), Principal: a.Admin, PublicKey: publicOf(v, a)})
	}
	return s
}

// publicOf returns the public key of an admin's addition, whose key id the state knows.
func publicOf(v *fsm.View, a api.Addition) string {
	key, _ := v.Key(a.Signature.KeyID)
	return publicKey(key)
}

// equal reports whether two items have the same signatures and decisions.
func (i *item) equal(other *item) bool {
	return other.command != nil && slices.Equal(i.command.Envelope().Signatures, other.command.Envelope().Signatures) &&
		slices.EqualFunc(i.declined, other.declined, func(a, b envelope.Envelope) bool { return bytes.Equal(a.JSON(), b.JSON()) })
}

// size returns the approximate number of bytes that the item takes.
func (i *item) size() int {
	n := len(i.command.Payload) + len(i.command.Sigs)*len(envelope.Signature{}.Sig)
	for _, d := range i.declined {
		n += len(d.Payload) + len(envelope.Signature{}.Sig)
	}
	return n
}

// suffix is the end of the names of files with commands.
const suffix = ".json"

// maxFile bounds a file: a command and a decision of each of 64 admins.
const maxFile = envelope.MaxJSON + 64*(2*api.MaxReason+1024)

func fileOf(dir string, id fsm.Identity) string { return filepath.Join(dir, id.String()+suffix) }

// file is the content of a file.
type file struct {
	Poster   string         `json:"poster"`
	PostedAt int64          `json:"posted_at"`
	Command  api.Envelope   `json:"command"`
	Declined []api.Envelope `json:"declined,omitempty"`
}

func (i *item) write(dir string) error {
	f := file{Poster: i.poster, PostedAt: i.postedAt, Command: api.EnvelopeOf(i.command.Envelope())}
	for _, d := range i.declined {
		f.Declined = append(f.Declined, api.EnvelopeOf(d))
	}
	text, err := format.MarshalJSON(format.First, f)
	if err != nil {
		return err
	}
	return durable.Replace(fileOf(dir, i.command.Identity()), text, durable.Private)
}

func readItem(path string) (*item, error) {
	text, err := limited.ReadFile(path, maxFile)
	if err != nil {
		return nil, err
	}
	var f file
	if err := json.Unmarshal(text, &f); err != nil {
		return nil, err
	}
	e, err := f.Command.Decode()
	if err != nil {
		return nil, err
	}
	command, refusal := fsm.FromEnvelope(e)
	if refusal != nil {
		return nil, refusal
	}
	if path != fileOf(filepath.Dir(path), command.Identity()) {
		return nil, errors.New("its command has another id than its name states")
	}
	i := &item{poster: f.Poster, postedAt: f.PostedAt, command: command}
	for _, d := range f.Declined {
		decoded, err := d.Decode()
		if err != nil {
			return nil, err
		}
		if len(decoded.Signatures) != 1 {
			return nil, fmt.Errorf("a decision has %d signatures", len(decoded.Signatures))
		}
		i.declined = append(i.declined, decoded)
	}
	return i, nil
}
