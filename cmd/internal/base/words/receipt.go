package words

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Leaf describes a journal leaf: a receipt, a command or the header of a log entry.
func (d Describer) Leaf(leaf []byte) (string, error) {
	switch {
	case len(leaf) == 0:
		return "", fmt.Errorf("the leaf is empty")
	case leaf[0] == fsm.LeafHeader:
		return "the header of a log entry: its number, its time and the signers of clock readings\n", nil
	case leaf[0] == fsm.LeafUndecodable:
		return "a log entry that could not be decoded\n", nil
	case leaf[0] == fsm.LeafEra:
		e, err := genesis.ParseEraText(leaf[1:])
		if err != nil {
			return "", fmt.Errorf("the leaf should be an era file: %w", err)
		}
		return "the file of a new era\n\n" + e.Summary(), nil
	case leaf[0] == fsm.LeafCommand:
		return d.commandLeaf(leaf[1:])
	}
	c, err := receipt.Parse(leaf)
	if err != nil {
		return "", fmt.Errorf("the leaf should be a receipt: %w", err)
	}
	of := ""
	if d.Release = c.Release; c.Release != "" {
		of = " of release " + e62c18a4.Number
	}
	said := append(d.states(c.Body), NotUnderstood(c.Unknown)...)
	return fmt.Sprintf("%s receipt%s, from log entry %d at height %d, %s\n  %s\n",
		c.Kind, of, c.Head.Entry, c.Head.Height, Time(c.Head.At), strings.Join(said, "\n  ")), nil
}

// NotUnderstood returns a line for each part of a receipt that a newer release has added.
func NotUnderstood(list []receipt.Unknown) (lines []string) {
	for _, u := range list {
		lines = append(lines, "NOT UNDERSTOOD by this program: "+u.String())
	}
	if len(list) > 0 {
		lines = append(lines, "Install a newer release to have that explained. It may concern money.")
	}
	return lines
}

// commandLeaf describes a logged command. It shows the payload of another release as it was signed,
// since the words for today's rules may not be true of it.
func (d Describer) commandLeaf(frame []byte) (string, error) {
	if t := fsm.FrameType(frame); t != 0 && !slices.Contains(fsm.CommandNames(), t.String()) {
		return fmt.Sprintf("a signed command of type %d, which this program does not know: install a newer release to have it explained\n", t), nil
	}
	c, err := fsm.ParseFrame(frame)
	if err != nil {
		return "", fmt.Errorf("the leaf should be a command: %w", err)
	}
	about := "of release " + e62c18a4.Number
	if d.Release == "" {
		if text, err := d.Command(c.Envelope()); err == nil {
			return "the signed command " + text, nil
		}
		about = "in a form that this program cannot explain"
	}
	text := fmt.Sprintf("the signed command %s, %s\n  %v\n", c.Name(), about, receipt.Unknown{Path: "payload", Value: string(c.Payload)})
	for _, id := range c.KeyIDs {
		text += fmt.Sprintf("  claims to be signed by key %s\n", id)
	}
	return text + fmt.Sprintf("  identity %s\n", c.Identity()), nil
}

// states describes the contents of a receipt. It has a case for every kind.
func (d Describer) states(body any) []string {
	switch b := body.(type) {
	case nil:
		return nil // of an unknown kind
	case *fsm.SettlementReceipt:
		return d.settlement(b)
	case *fsm.ReleaseReceipt:
		if b.Rehearsal {
			return []string{fmt.Sprintf("Settlement %d of market %s, a rehearsal, is closed. No money moved.", b.Settlement, b.Market)}
		}
		return []string{fmt.Sprintf("Settlement %d of market %s is past its dispute window: %s are available to provider %s, %s went to the treasury as fee.",
			b.Settlement, b.Market, d.Amount(b.Net), b.Provider, d.Amount(b.Fee))}
	case *fsm.ReadingReceipt:
		return reading(b)
	case *fsm.ThresholdReceipt:
		return []string{
			fmt.Sprintf("%s was executed: %s.", b.Command, d.quotedFacts(b.Facts)),
			fmt.Sprintf("Signed by %s. Identity %s.", strings.Join(names(b.Signers), ", "), b.Identity),
		}
	case *fsm.NoticeReceipt:
		return d.notice(b)
	case *fsm.EvidenceReceipt:
		return []string{
			fmt.Sprintf("Oracle %s contradicted itself about reading %d of market %s: %s, then %s.", b.Oracle, b.Number, b.Market, quoted.Text(b.First), quoted.Text(b.Second)),
		}
	case *fsm.CutReceipt:
		return d.cut(b)
	case *fsm.PolicyReceipt:
		return policyChange(b)
	case *fsm.RulesReceipt:
		return []string{
			fmt.Sprintf("From the next log entry on, the committee follows rules %d, which release %s introduced.", b.Rules, name(b.Release)),
			fmt.Sprintf("%s of the committee stated that they know them.", phrase.Count(uint64(b.Nodes), "node")),
		}
	case *fsm.DisbursementReceipt:
		return d.disbursementStep(b)
	case *fsm.WithdrawalReceipt:
		return append(d.withdrawalStep(b), origin(b)...)
	case *fsm.DisputeReceipt:
		return d.disputeStep(b)
	case *fsm.FineReceipt:
		said := fmt.Sprintf("Provider %s paid %s for its fines.", b.Provider, d.Amount(b.Paid))
		if !b.Imposed.IsZero() {
			said = fmt.Sprintf("Provider %s is fined %s after dispute %d of market %s.",
				b.Provider, d.Amount(b.Imposed), b.Dispute, b.Market)
		}
		return []string{said, fmt.Sprintf("It owes %s now.", d.Amount(b.Owed))}
	case *fsm.PauseReceipt:
		return []string{fmt.Sprintf("%s stopped all payments of scope %s: %s.", b.By, b.Scope, quoted.Name(b.Reason))}
	}
	panic(fmt.Sprintf("words: no words for receipt %T", body))
}

// origin describes a withdrawal that its owner has not requested. Its id follows from its reference.
func origin(b *fsm.WithdrawalReceipt) []string {
	switch b.Withdrawal {
	case fsm.DebitID(b.Reference):
		return []string{"It is a debit: the admins have booked money that was gone or never came. Its payee is their note."}
	case fsm.PayoutID(b.Reference):
		return []string{"The admins made it without a request, to the registered account of its owner."}
	}
	return nil
}

func (d Describer) settlement(b *fsm.SettlementReceipt) []string {
	where := "status " + name(b.Status)
	switch b.Status {
	case fsm.StatusReceivable:
		where = "waiting for the payer's money"
	case fsm.StatusHeld:
		where = fmt.Sprintf("held until height %s", phrase.Number(b.ReleaseHeight))
	case fsm.StatusRehearsal:
		where = "a rehearsal: no money moves"
	}
	lines := d.owed(b, where)
	for _, r := range b.Readings.List {
		lines = append(lines, d.acceptedBy(b, r))
	}
	return lines
}

// genesisUnit returns the first unit of a market, or "". No receipt states a unit, so there is no other source offline.
func (d Describer) genesisUnit(market string) string {
	for _, m := range cmp.Or(d.Genesis, &genesis.Signed{}).Markets {
		if m.Market == market {
			return m.Unit
		}
	}
	return ""
}

// unitSource returns the sentence that qualifies the quantities of a receipt, or "" if they have no unit.
func (d Describer) unitSource(market string) string {
	if first := d.genesisUnit(market); first != "" && d.Terminal {
		return " The unit " + unit.Name(first) + " is from the genesis; admins may have changed it since."
	}
	return ""
}

// quantity writes register units of a receipt. A script gets the released text.
func (d Describer) quantity(n uint64, decimals uint8, market string) string {
	if !d.Terminal {
		return phrase.Decimal(n, decimals) + " units"
	}
	return unit.Quantity(n, decimals, d.genesisUnit(market))
}

// register is like quantity where a script gets a bare number.
func (d Describer) register(n uint64, b *fsm.SettlementReceipt) string {
	if !d.Terminal {
		return phrase.Decimal(n, b.Decimals)
	}
	return d.quantity(n, b.Decimals, b.Market)
}

// owed describes the units and the money of a settlement.
func (d Describer) owed(b *fsm.SettlementReceipt, where string) []string {
	per := "unit"
	if d.Terminal {
		per = unit.Name(cmp.Or(d.genesisUnit(b.Market), per))
	}
	lines := []string{
		fmt.Sprintf("Settlement %d of market %s: payer %s owes for %s of meter %s of provider %s.",
			b.Settlement, b.Market, b.Payer, d.quantity(b.Delta, b.Decimals, b.Market), b.Meter, b.Provider) + d.unitSource(b.Market),
		fmt.Sprintf("Register %s on %s to %s on %s.", d.register(b.FromRegister, b), Time(b.FromMeasuredAt),
			d.register(b.ToRegister, b), Time(b.ToMeasuredAt)),
		fmt.Sprintf("Gross %s at %s a %s; fee %s (%s), net %s: %s.", d.Amount(b.Gross),
			d.Amount(fsm.Amount{Lo: b.UnitPrice}), per, d.Amount(b.Fee), phrase.Percent(uint64(b.FeeBps)*100), d.Amount(b.Net), where),
		fmt.Sprintf("Based on %s, numbers %d to %d, with the Merkle root %s.", phrase.Count(b.Readings.Count, "reading"), b.Readings.From, b.Readings.To, b.Readings.Root),
	}
	if b.Restores != 0 {
		lines = append(lines, fmt.Sprintf("It pays units that oracles had excluded from settlement %d. A dispute restored them.", b.Restores))
	}
	if !b.Refunded.IsZero() {
		lines = append(lines, fmt.Sprintf("Of the gross, %s are not owed, because a dispute was upheld.", d.Amount(b.Refunded)))
	}
	if b.ExcludedBefore+b.ExcludedAfter > 0 {
		lines = append(lines, fmt.Sprintf("Of the register, %s did not count before, and %s do not count now.",
			d.quantity(b.ExcludedBefore, b.Decimals, b.Market), d.register(b.ExcludedAfter, b)))
	}
	return lines
}

// acceptedBy describes one of the readings of a settlement.
func (d Describer) acceptedBy(b *fsm.SettlementReceipt, r fsm.SettledReading) string {
	var by []string
	for i, oracle := range b.Oracles {
		if r.Accepted&(1<<i) != 0 {
			by = append(by, name(oracle))
		}
	}
	return fmt.Sprintf("Reading %d, accepted by %s. Identity %s.", r.Number, strings.Join(by, ", "), r.Identity) + d.excluded(b, r)
}

// excluded describes the units that do not count from a reading on.
func (d Describer) excluded(b *fsm.SettlementReceipt, r fsm.SettledReading) string {
	if r.Reason == "" {
		return ""
	}
	return fmt.Sprintf(" From it on, %s do not count (%s).", d.quantity(r.Excluded, b.Decimals, b.Market), r.Reason)
}

func reading(b *fsm.ReadingReceipt) []string {
	ended := map[string]string{
		"baseline":      "became the first value of the meter; nothing is paid for it",
		"rejected":      "was rejected",
		"quorum_failed": "expired without quorum",
		"superseded":    "was superseded by another reading",
	}[b.Status]
	if ended == "" {
		ended = "closed as " + name(b.Status)
	}
	if b.Reason != "" {
		ended += " (" + b.Reason + ")"
	}
	if b.Required > 0 {
		ended += fmt.Sprintf(": weight %s of the required %s", phrase.Number(b.Actual), phrase.Number(b.Required))
	}
	return []string{
		fmt.Sprintf("Reading %d of market %s %s.", b.Number, b.Market, ended),
		fmt.Sprintf("Meter %s at %s register units on %s. Identity %s.", b.Meter, phrase.Number(b.Register), Time(b.MeasuredAt), b.Identity),
	}
}

func (d Describer) cut(b *fsm.CutReceipt) []string {
	hash := "Keyed hash"
	if d.Release == e62c18a4.Name {
		hash = "Hash chain"
	}
	lines := []string{
		fmt.Sprintf("Cut %d: the journal had %s leaves and the Merkle root %s.", b.Cut, phrase.Number(b.Size), b.Root),
		fmt.Sprintf("%s of all outcomes: %x.", hash, b.OutcomeChain),
	}
	if b.Digest != nil {
		lines = append(lines, fmt.Sprintf("Hash of the whole state at cut %d: %x.", b.Digest.Cut, b.Digest.Value))
	}
	return lines
}
