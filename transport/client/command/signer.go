package command

import (
	"crypto"
	"fmt"
	"reflect"
	"time"
	"unicode/utf8"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/keysign"
)

// Signer builds and signs commands with one key for one cluster.
type Signer struct {
	Key     ed25519.PrivateKey
	Cluster [16]byte
	Era     string // "" means the first era
	// External takes the place of Key, for an Ed25519 key that is in a hardware token or in another program.
	External crypto.Signer
}

func (s Signer) key() crypto.Signer { return keysign.Either(s.Key, s.External) }

// KeyID is the id of the signer's key. It is zero if there is no Ed25519 key.
func (s Signer) KeyID() envelope.KeyID { return keysign.ID(s.key()) }

func (s Signer) headers(now time.Time, life time.Duration) Headers {
	return Headers{Cluster: s.Cluster, Era: s.Era, Now: now, Life: life}
}

// Build signs a single-signature command. payload is a pointer to one of fsm's payload
// types, e.g. *fsm.SubmitReading; Build fills in its header and leaves the caller's
// value as it is. With a life of 0 the command is valid for [SingleLife]. Like [Sign], Build
// and BuildThreshold reject words that the cluster would refuse.
func (s Signer) Build(payload any, lane string, nonce uint64, now time.Time, life time.Duration) (envelope.Envelope, error) {
	e, err := s.Unsigned(payload, lane, nonce, now, life)
	if err != nil {
		return envelope.Envelope{}, err
	}
	return s.sign(e)
}

// Unsigned is [Signer.Build] without the signature.
func (s Signer) Unsigned(payload any, lane string, nonce uint64, now time.Time, life time.Duration) (envelope.Envelope, error) {
	id := s.KeyID()
	return withHeader(payload, s.headers(now, life).Single(lane, nonce, &id))
}

// BuildThreshold signs a threshold command with the first signature; others add theirs
// with [Signer.AddSignature]. salt must be random: it makes two equal commands differ.
func (s Signer) BuildThreshold(payload any, salt [16]byte, now time.Time, life time.Duration) (envelope.Envelope, error) {
	e, err := withHeader(payload, s.headers(now, life).salted(salt))
	if err != nil {
		return envelope.Envelope{}, err
	}
	return s.sign(e)
}

// AddSignature returns the envelope with the signer's signature added. It rejects a
// command for another cluster and every signature that [Sign] rejects.
func (s Signer) AddSignature(e envelope.Envelope) (envelope.Envelope, error) {
	c, err := Parse(e)
	if err != nil {
		return e, err
	}
	if cluster := ClusterOf(c); cluster != s.Cluster {
		return e, fmt.Errorf("the command is for cluster %x, this signer signs for cluster %x", cluster, s.Cluster)
	}
	return SignWith(e, s.key())
}

// withHeader puts the header into a copy of the payload, and encodes it.
func withHeader(payload, header any) (envelope.Envelope, error) {
	name, err := nameOf(payload)
	if err != nil {
		return envelope.Envelope{}, err
	}
	if reflect.ValueOf(payload).IsNil() {
		return envelope.Envelope{}, fmt.Errorf("the payload is a nil %T", payload)
	}
	whole := reflect.New(reflect.TypeOf(payload).Elem()).Elem()
	whole.Set(reflect.ValueOf(payload).Elem())
	field := whole.FieldByName(reflect.TypeOf(header).Name())
	if !field.IsValid() {
		return envelope.Envelope{}, fmt.Errorf("%T has no %T: sign multisig commands, and only those, with Signer.BuildThreshold", payload, header)
	}
	field.Set(reflect.ValueOf(header))
	if err := checkWords(name, whole.Addr().Interface()); err != nil {
		return envelope.Envelope{}, err
	}
	if err := checkText(whole); err != nil {
		return envelope.Envelope{}, fmt.Errorf("%s: %w", name, err)
	}
	return Unsigned(name, whole.Interface()), nil
}

// checkText rejects a payload with a string that JSON cannot encode.
func checkText(v reflect.Value) error {
	var parts []reflect.Value
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return fmt.Errorf("%.64q is not valid UTF-8", v.String())
		}
	case reflect.Pointer:
		parts = append(parts, v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, v.Field(i))
		}
	case reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, v.Index(i))
		}
	default:
	}
	for _, part := range parts {
		if err := checkText(part); err != nil {
			return err
		}
	}
	return nil
}

// sign adds the first signature.
func (s Signer) sign(e envelope.Envelope) (envelope.Envelope, error) {
	own, err := keysign.Envelope(s.key(), e.PayloadType, e.Payload)
	if err != nil {
		return envelope.Envelope{}, err
	}
	e.Signatures = []envelope.Signature{own}
	return e, nil
}

// nameOf looks a payload's Go type up in fsm's table of commands, so that a new command
// needs no change here.
func nameOf(payload any) (string, error) {
	for _, name := range fsm.CommandNames() {
		known, _, _ := fsm.NewPayload(name)
		if reflect.TypeOf(known) == reflect.TypeOf(payload) {
			return name, nil
		}
	}
	return "", fmt.Errorf("%T is not a pointer to the payload of a command", payload)
}
