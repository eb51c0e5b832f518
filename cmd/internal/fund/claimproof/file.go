package claimproof

import (
	"bytes"
	"slices"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Format is the value of the member "format" in the file.
const Format = "tallyvault claim v1"

// MaxFile bounds the file, and the page that contains it.
const MaxFile = 1 << 30

// File is the proof of a claim.
type File struct {
	Format string `json:"format"`
	Claim  string `json:"claim"`
	// Units are those of the markets. Without seals nobody has signed them, so those of the genesis come first.
	Units    map[string]string     `json:"units"`
	Bundles  []api.Bundle          `json:"bundles"`
	Commands []api.SignedCommand   `json:"commands"`
	Readings []receipt.ReadingText `json:"readings"`
	Samples  []*claim.Sample       `json:"samples"`

	// The verifier of v1.1.1 ignores the other members. More has the receipts that it would refuse or misread.
	More []api.Bundle `json:"more,omitempty"`
	// Checkpoint is the signed note of which the Seals speak.
	Checkpoint string          `json:"checkpoint,omitempty"`
	Seals      []api.ClaimSeal `json:"seals,omitempty"`

	payloads map[string]bool // of the Commands
}

// Is reports whether a file begins like the proof of a claim, also after another program has indented it.
func Is(file []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(file), []byte("{")) && bytes.Contains(file[:min(len(file), 100)], []byte(`"tallyvault claim v`))
}

// SamplesIn counts the samples in a file that this program wrote, without decoding it.
func SamplesIn(file []byte) int {
	return bytes.Count(file, []byte(`{"format":"`+claim.SampleFormat+`"`))
}

// New returns a proof without receipts. It takes those of the samples that are of the claim.
func New(c api.Claim, samples []*claim.Sample) *File {
	f := &File{Format: Format, Claim: c.Name(), Units: map[string]string{}, Samples: []*claim.Sample{}, payloads: map[string]bool{}}
	for _, one := range c.Results {
		f.Units[one.Market] = one.Unit
	}
	for _, s := range samples {
		if s.Claim == f.Claim {
			f.Samples = append(f.Samples, s)
		}
	}
	return f
}

// Add adds the next page of the evidence to a file from [New]. It keeps each command once.
func (f *File) Add(page api.ClaimEvidence) {
	if len(page.Bundle.Leaves) > 0 {
		f.Bundles = append(f.Bundles, page.Bundle)
	}
	if page.More != nil {
		f.More = append(f.More, *page.More)
	}
	for _, command := range page.Commands {
		if !f.payloads[command.Signed.Payload] {
			f.payloads[command.Signed.Payload] = true
			f.Commands = append(f.Commands, command)
		}
	}
	for _, one := range page.Readings {
		f.Readings = append(f.Readings, receipt.ReadingText{Command: one.Command, Position: one.Position, Text: one.Text})
	}
}

// AddSeals adds equal seals, with the signed note of their checkpoint.
func (f *File) AddSeals(note string, seals []api.ClaimSeal) {
	f.Checkpoint, f.Seals = note, seals
	f.Units = claim.ParseUnits(seals[0].Units)
}

// leaves returns the numbers of all receipts, ascending.
func (f *File) leaves() (leaves []uint64) {
	for _, b := range slices.Concat(f.Bundles, f.More) {
		for _, l := range b.Leaves {
			leaves = append(leaves, uint64(l.Leaf))
		}
	}
	slices.Sort(leaves)
	return leaves
}
