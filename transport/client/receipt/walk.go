package receipt

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/transport/api"
)

// WalkFormat is the value of the member "format" in a walk.
const WalkFormat = "tallyvault walk v1"

// A Walk is the evidence that leads from money back to the readings that it pays for. The
// client's method Walk collects it, and [Verifier.VerifyWalk] verifies it.
type Walk struct {
	Format string `json:"format"`
	// Receipts are receipt files: of each settlement the first receipt, its release, its disputes and
	// on request its notices and the receipts that explain a mean price, and up to two of a withdrawal.
	Receipts []string `json:"receipts"`
	// Commands submitted the readings.
	Commands []api.SignedCommand `json:"commands"`
	// Readings are those whose command is left out, because it also has readings of others.
	Readings []ReadingText `json:"readings"`
}

// ReadingText is a reading of a submit_readings without its neighbours.
type ReadingText struct {
	Command  string `json:"command"` // identity of the command
	Position int    `json:"position"`
	Text     string `json:"text"`
}

// Walked has the facts that a walk proved.
type Walked struct {
	Withdrawal  *fsm.WithdrawalReceipt // its newest receipt in the walk; nil if there is none
	Covered     fsm.Amount             // of the withdrawal, by what the settlements below paid before
	Bonds       fsm.Amount             // that the disputes below gave to the provider before
	Settlements []WalkedSettlement     // in the order of the file, which begins with the newest release
	// Unknown are the receipts with parts that this program does not understand. The checks of the
	// walk cover only their known parts.
	Unknown []Proven
	// Uncited are the readings of the walk that none of its settlements cites, by meter and time.
	Uncited []fsm.ReadingRow
}

// WalkedSettlement is a settlement with the readings that it pays for.
type WalkedSettlement struct {
	*fsm.SettlementReceipt
	Proven   Proven
	Release  *fsm.ReleaseReceipt // nil if the walk has no receipt of it
	Released Proven
	Disputes []Proven        // receipts of its disputes, with a body of type *fsm.DisputeReceipt
	Notices  []Proven        // about its gaps, and units that an agreement kept out of it, with a body of type *fsm.NoticeReceipt
	Evidence []WalkedReading // one for each element of Readings.List; none for restored units
	// Paid is what the provider got before the withdrawal was requested: with the release, and at the
	// end of disputes after it. It is zero without a withdrawal.
	Paid fsm.Amount
	// Mean is nil unless the walk has notices of prices for its time. Restored units have the price of their original.
	Mean *MeanPrice
}

// WalkedReading is the evidence of one reading.
type WalkedReading struct {
	Register   uint64
	MeasuredAt int64
	// Signer is the key whose signature was verified. It is nil if the walk has only the text of
	// the reading: then the committee vouches for the signature.
	Signer     *envelope.KeyID
	AcceptedBy []string
	Weight     uint64 // of these oracles
}

// links has the verified parts of a walk, by the names with which they refer to each other.
type links struct {
	settlements []WalkedSettlement
	places      map[string]int      // in settlements, by fsm.NumberKey
	releases    map[string]Proven   // by fsm.NumberKey
	disputes    map[string][]Proven // by fsm.NumberKey of their settlement
	notices     map[string][]Proven // likewise
	readings    map[fsm.Identity]submitted
	pricing     pricing
	requested   Proven // the withdrawal's first receipt
	newest      *fsm.WithdrawalReceipt
}

// submitted is a reading as its provider sent it.
type submitted struct {
	fsm.ReadingRow
	signer *envelope.KeyID
	market string // "" without the command
}

// VerifyWalk verifies every part of a walk, and that the parts belong together. The error is about
// the first contradiction.
func (v *Verifier) VerifyWalk(file []byte) (Walked, error) {
	w, err := parseWalk(file)
	if err != nil {
		return Walked{}, err
	}
	receipts := make([]Proven, len(w.Receipts))
	for i, text := range w.Receipts {
		if receipts[i], err = v.Verify([]byte(text)); err != nil {
			return Walked{}, fmt.Errorf("receipt %d of the walk: %w", i+1, err)
		}
	}
	return w.Follow(receipts)
}

// Follow checks that verified receipts belong together, with the commands and readings of the walk. It ignores the
// walk's own receipts.
func (w Walk) Follow(receipts []Proven) (Walked, error) {
	l := links{
		places: map[string]int{}, releases: map[string]Proven{}, disputes: map[string][]Proven{}, notices: map[string][]Proven{},
		readings: map[fsm.Identity]submitted{},
	}
	var unknown []Proven
	for i, p := range receipts {
		if err := l.addReceipt(p); err != nil {
			return Walked{}, fmt.Errorf("receipt %d of the walk: %w", i+1, err)
		}
		if len(p.Unknown) > 0 {
			unknown = append(unknown, p)
		}
	}
	commands, err := VerifyCommands(w.Commands)
	if err != nil {
		return Walked{}, err
	}
	for _, c := range commands {
		l.addCommand(c)
	}
	for i, r := range w.Readings {
		if err := l.addText(r); err != nil {
			return Walked{}, fmt.Errorf("reading %d of the walk: %w", i+1, err)
		}
	}
	walked, err := l.follow()
	walked.Unknown, walked.Uncited = unknown, l.takeUncited()
	return walked, err
}

// takeUncited deletes the readings that a settlement cites, and returns the others.
func (l *links) takeUncited() (rows []fsm.ReadingRow) {
	for _, s := range l.settlements {
		for _, cited := range s.Readings.List {
			delete(l.readings, cited.Identity)
		}
	}
	for _, sent := range l.readings {
		rows = append(rows, sent.ReadingRow)
	}
	slices.SortFunc(rows, func(a, b fsm.ReadingRow) int {
		return cmp.Or(cmp.Compare(a.Meter, b.Meter), cmp.Compare(a.MeasuredAt, b.MeasuredAt), cmp.Compare(a.Register, b.Register))
	})
	return rows
}

func parseWalk(file []byte) (Walk, error) {
	var w Walk
	in := json.NewDecoder(bytes.NewReader(file))
	in.DisallowUnknownFields()
	err := in.Decode(&w)
	if err == nil {
		if _, more := in.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("there is more after its end")
		}
	}
	if err == nil && w.Format != WalkFormat {
		err = fmt.Errorf("its format is %.40q, not %q", w.Format, WalkFormat)
	}
	if err != nil {
		return w, &proof.Error{Part: proof.PartHeader, Err: fmt.Errorf("this is not a walk: %w", err)}
	}
	return w, nil
}

func (l *links) addReceipt(p Proven) error {
	if p.Release != "" {
		return fmt.Errorf("it is of release %s, whose receipts do not list readings: verify it by itself, not in a walk", e62c18a4.Number)
	}
	if p.Body == nil && len(p.Unknown) > 0 {
		return nil // of an unknown kind; Walked lists it
	}
	if l.pricing.add(p) {
		return nil
	}
	switch b := p.Body.(type) {
	case *fsm.SettlementReceipt:
		key := fsm.NumberKey(b.Market, b.Settlement)
		if _, twice := l.places[key]; twice {
			return fmt.Errorf("settlement %s is there twice", key)
		}
		l.places[key] = len(l.settlements)
		l.settlements = append(l.settlements, WalkedSettlement{SettlementReceipt: b, Proven: p})
	case *fsm.ReleaseReceipt:
		l.releases[fsm.NumberKey(b.Market, b.Settlement)] = p
	case *fsm.DisputeReceipt:
		key := fsm.NumberKey(b.Market, b.Settlement)
		l.disputes[key] = append(l.disputes[key], p)
	case *fsm.NoticeReceipt:
		l.notices[b.Fact("settlement")] = append(l.notices[b.Fact("settlement")], p)
	case *fsm.WithdrawalReceipt:
		if l.newest != nil && l.newest.Withdrawal != b.Withdrawal {
			return errors.New("it belongs to a second withdrawal")
		}
		if b.Step == 1 {
			l.requested = p
		}
		if l.newest == nil || b.Step > l.newest.Step {
			l.newest = b
		}
	default:
		return fmt.Errorf("a walk has no receipts of kind %s", p.Kind)
	}
	return nil
}

func (l *links) addCommand(c *fsm.Command) {
	for _, r := range c.Readings() {
		l.readings[r.Identity] = submitted{
			ReadingRow: fsm.ReadingRow{Meter: r.Meter, Register: r.Register, MeasuredAt: r.MeasuredAt}, signer: &c.KeyIDs[0], market: r.Market,
		}
	}
}

var rowCodec = strict.Compile(fsm.ReadingRow{})

func (l *links) addText(r ReadingText) error {
	command, err := envelope.ParseIdentity(r.Command)
	if err != nil {
		return err
	}
	if r.Position < 0 || r.Position >= fsm.MaxReadings {
		return fmt.Errorf("no command has a position %d", r.Position)
	}
	var s submitted
	if err := rowCodec.Decode([]byte(r.Text), &s.ReadingRow); err != nil {
		return err
	}
	l.readings[fsm.ReadingIdentity(command, r.Position, []byte(r.Text))] = s
	return nil
}
