package command

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// Default lifetimes of commands. A single-signature command is sent at once; a
// threshold command waits for people.
const (
	SingleLife    = time.Hour
	ThresholdLife = 7 * 24 * time.Hour
)

// Headers makes the headers of commands that are issued at one time for one cluster.
type Headers struct {
	Cluster [16]byte
	Era     string // "" means the first era
	Now     time.Time
	Life    time.Duration // 0 means SingleLife or ThresholdLife
}

// HeadersFor makes headers for the cluster and the era of a genesis file.
func HeadersFor(g *genesis.Signed, now time.Time) Headers {
	return Headers{Cluster: g.Cluster, Era: g.Era(), Now: now}
}

// Single is the header of a single-signature command. signer is the key that will sign
// it. With nil any key may sign, but then two signers with equal commands in the same
// millisecond produce one and the same command.
func (h Headers) Single(lane string, nonce uint64, signer *envelope.KeyID) fsm.Header {
	issued, expires := h.validity(SingleLife)
	return fsm.Header{
		Cluster: h.Cluster, Era: h.era(), Lane: lane, Nonce: nonce,
		IssuedAt: issued, ExpiresAt: expires, Signer: (*[16]byte)(signer),
	}
}

// Threshold is the header of a threshold command with a new random salt.
func (h Headers) Threshold() (fsm.ThresholdHeader, error) {
	var salt [16]byte
	if _, err := rand.Read(salt[:]); err != nil {
		return fsm.ThresholdHeader{}, fmt.Errorf("drawing a salt: %w", err)
	}
	return h.salted(salt), nil
}

func (h Headers) salted(salt [16]byte) fsm.ThresholdHeader {
	issued, expires := h.validity(ThresholdLife)
	return fsm.ThresholdHeader{Cluster: h.Cluster, Era: h.era(), Salt: salt, IssuedAt: issued, ExpiresAt: expires}
}

func (h Headers) era() string { return cmp.Or(h.Era, genesis.FirstEra) }

func (h Headers) validity(usual time.Duration) (issuedAt, expiresAt int64) {
	return h.Now.UnixMilli(), h.Now.Add(cmp.Or(h.Life, usual)).UnixMilli()
}
