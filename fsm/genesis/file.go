package genesis

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// MaxFile bounds a genesis file with the eras since, in bytes.
const MaxFile = 16 * envelope.MaxJSON

// Parse reads a genesis file and validates its content, but not its signatures. Each further
// line of the file is an era file; the result is the founding in force in the last one.
func Parse(data []byte) (*Signed, error) {
	first, rest := data, []byte(nil)
	// Only a file with eras must have the genesis on one line.
	if line, more, _ := bytes.Cut(data, []byte("\n")); bytes.HasPrefix(bytes.TrimSpace(more), []byte("{\"payloadType\"")) {
		first, rest = line, more
	}
	e, err := envelope.Parse(first)
	if err != nil {
		return nil, err
	}
	s, err := FromEnvelope(e)
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(rest) {
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		era, err := ParseEra(line)
		if err != nil {
			return nil, err
		}
		if s, err = s.next(era); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// File returns the text that Parse reads: the genesis, and a line for each era since.
func (s *Signed) File() []byte {
	text := append(s.Envelope.JSON(), '\n')
	for _, e := range s.eras {
		text = append(append(text, e.Envelope.JSON()...), '\n')
	}
	return text
}

// next is InEra for an era file that may not follow.
func (s *Signed) next(e *SignedEra) (*Signed, error) {
	if e.Cluster != s.Cluster || e.Previous != s.Era() {
		return nil, fmt.Errorf("era %d of cluster %x does not follow era %s of cluster %s", e.Number, e.Cluster, s.Era(), s.ClusterID())
	}
	return s.InEra(e), nil
}

// Follow verifies a policy chain and returns the founding that is in force at its end.
func (s *Signed) Follow(steps []proof.Step) (*Signed, error) {
	if _, err := s.VerifyChain(steps); err != nil {
		return nil, err
	}
	newest := s.Founding()
	for _, step := range steps {
		if step.Era == nil {
			continue
		}
		p, err := proof.ParseProof(step.Era.File)
		if err != nil {
			return nil, err
		}
		e, err := ParseEraText(p.Leaf[1:])
		if err != nil {
			return nil, err
		}
		if newest, err = newest.next(e); err != nil {
			return nil, err
		}
	}
	if len(newest.eras) < len(s.eras) {
		return nil, errors.New("the policy chain ends before the era that is known already")
	}
	if len(newest.eras) == len(s.eras) && newest.Era() != s.Era() {
		return nil, fmt.Errorf("the policy chain leads into era %s, and era %s with the same number is known already", newest.Era(), s.Era())
	}
	return newest, nil
}

// Receive returns the founding with an era whose file the reader received by hand. The era replaces a known one
// with its number, and all after that one.
func (s *Signed) Receive(e *SignedEra) (*Signed, error) {
	if err := e.CheckSigned(); err != nil || s.Trusts(e) {
		return s, err
	}
	before := s.Founding()
	for _, known := range s.eras {
		if known.Number < e.Number {
			before = before.InEra(known)
		}
	}
	return before.next(e)
}

// EraIn returns the id of the era in whose checkpoints the journal has this name.
func EraIn(origin string) string {
	_, id, _ := strings.Cut(origin, "/")
	if id == "0" {
		return FirstEra
	}
	return id
}
