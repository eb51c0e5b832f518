package sshkey

import (
	"bytes"
	"crypto"
	"errors"

	"github.com/tallyvault/tallyvault/internal/keysign"
)

// probeText begins every probe, and dots fill the rest. A signature on it grants nothing: commands and proofs begin
// with "DSSEv1", access tokens have no space, and the signatures of SSH begin with "SSHSIG" or with a small length.
// It is also the shortest probe, which every token takes.
const probeText = "tallyvault probe of length, which grants nothing "

// commonSizes are tried before a search: the limits of Debian's gpg-agent and of cards with short requests, and the
// sizes just above.
var commonSizes = []int{461, 462, 256, 257, 255}

// A Limit bounds the longest message that a key signs, in bytes.
type Limit struct {
	Signs   int // the longest probe that was signed
	Refuses int // the shortest probe that was refused, or 0
}

// ErrProbeDeclined means that a refusal of a probe was not due to its length.
var ErrProbeDeclined = errors.New("ssh-agent did not sign a probe that is short enough: " + declined)

// Measure finds the limit of a key with probes of up to longest bytes. The limit is exact if it is below needed, and
// otherwise within an eighth. A key without a limit signs two probes. After an error, only Signs is certain.
//
// An agent gives no reason for a refusal. So a size counts as too long only if it is refused twice, and the key
// signs a shorter probe afterwards. A token refuses a long message without asking for a touch.
func Measure(key crypto.Signer, needed, longest int) (Limit, error) {
	p := prober{key: key}
	if err := p.findBounds(needed, longest); err != nil || p.Refuses == 0 {
		return p.Limit, err
	}
	for !p.isPrecise(needed) {
		if _, err := p.try(p.nextSize()); err != nil {
			return p.Limit, err
		}
	}
	return p.Limit, p.confirm()
}

// A prober has the results of the probes so far.
type prober struct {
	key crypto.Signer
	Limit
}

// try requests a signature on a probe, and records the result. A refusal is no error.
func (p *prober) try(size int) (signed bool, err error) {
	probe := append([]byte(probeText), bytes.Repeat([]byte{'.'}, size-len(probeText))...)
	_, err = keysign.Sign(p.key, probe)
	if _, refused := errors.AsType[*RefusedError](err); refused {
		p.Refuses = size
		return false, nil
	}
	if err != nil {
		return false, err
	}
	p.Signs = max(p.Signs, size)
	if size >= p.Refuses { // that refusal was a declined touch
		p.Refuses = 0
	}
	return true, nil
}

// findBounds finds a size that the key signs, and one that it refuses unless it signs the longest.
func (p *prober) findBounds(needed, longest int) error {
	signed, err := p.try(needed)
	if err == nil && !signed {
		if err := p.require(len(probeText)); err != nil {
			return err
		}
		signed, err = p.try(needed)
	}
	if err != nil || !signed {
		return err
	}
	if signed, err = p.try(longest); err == nil && !signed {
		_, err = p.try(longest)
	}
	return err
}

// require requests a signature on a probe that is not too long.
func (p *prober) require(size int) error {
	signed, err := p.try(size)
	if err == nil && !signed {
		return ErrProbeDeclined
	}
	return err
}

func (p *prober) isPrecise(needed int) bool {
	if p.Signs < needed {
		return p.Refuses == p.Signs+1
	}
	return p.Refuses-p.Signs <= p.Signs/8
}

// nextSize returns a size between the bounds. Most limits are near the lower one.
func (p *prober) nextSize() int {
	for _, size := range commonSizes {
		if p.Signs < size && size < p.Refuses {
			return size
		}
	}
	return min((p.Signs+p.Refuses)/2, 4*p.Signs)
}

// confirm repeats the probes at both bounds, since a declined touch in the search would give a false limit.
func (p *prober) confirm() error {
	signed, err := p.try(p.Refuses)
	if err != nil {
		return err
	}
	if signed {
		return ErrProbeDeclined
	}
	return p.require(p.Signs)
}
