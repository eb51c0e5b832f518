package words

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// Body returns the description of a payload. One of the functions below has a case for every command.
func (d Describer) Body(body any) ([]string, error) {
	d.Money.Unproven = true
	for _, describe := range []func(any) []string{d.describeReadings, d.describeKeys, d.describeMarkets, d.describePrices, d.describeTerms, d.describeTreasury, d.describeTreasuryThreshold} {
		if lines := describe(body); lines != nil {
			return lines, nil
		}
	}
	return nil, ErrNoWords
}

// describeReadings describes commands about readings and their disputes, and returns nil for others.
func (d Describer) describeReadings(body any) []string {
	switch b := body.(type) {
	case *fsm.SubmitReading:
		lines := []string{
			fmt.Sprintf("States that meter %s of market %s showed %s register units on %s.", name(b.Meter), name(b.Market), phrase.Number(b.Register), Time(b.MeasuredAt)),
			fmt.Sprintf("Reported by the meter: clock %+q, status %+q.", b.Quality.ClockSync, b.Quality.MeterStatus),
		}
		if b.Supersedes != nil {
			lines = append(lines, fmt.Sprintf("Replaces the pending reading of command %x.", *b.Supersedes))
		}
		return lines
	case *fsm.SubmitReadings:
		return submitReadings(b)
	case *fsm.Attest:
		return attest(b)
	case *fsm.Settle:
		lines := []string{fmt.Sprintf("Settles the credited readings of meter %s now, and not at the end of their interval.", name(b.Meter))}
		if b.MeasuredAt != 0 {
			lines = append(lines, fmt.Sprintf("The reading of %s must be one of them.", Time(b.MeasuredAt)))
		}
		return lines
	case *fsm.Dispute:
		return dispute(b)
	case *fsm.Agree:
		return []string{
			fmt.Sprintf("Agrees with the openers of disputes %s of market %s.", numbers(b.Disputes, maxNumbers), name(b.Market)),
			"Once provider and payer both agree, a dispute is upheld: its amount moves at once. This cannot be undone.",
		}
	case *fsm.Resolve:
		return d.resolve(b)
	}
	return nil
}

// describeKeys describes commands about principals, keys and nodes, and returns nil for others.
func (d Describer) describeKeys(body any) []string {
	switch b := body.(type) {
	case *fsm.RotateKey:
		return []string{
			fmt.Sprintf("Replaces the signing key by key %s of the same principal.", keyID(b.PublicKey)),
			fmt.Sprintf("The old key remains valid for %s.", d.Count(b.OverlapBlocks, "block")),
		}
	case *fsm.RevokeKey:
		return []string{fmt.Sprintf("Revokes the signer's own key %s at once. This cannot be undone.", envelope.KeyID(b.Key))}
	case *fsm.RegisterPrincipal:
		lines := []string{fmt.Sprintf("Registers %s as %s, with key %s.", name(b.Principal), name(b.Role), keyID(b.PublicKey))}
		if b.DisplayName != "" {
			lines = append(lines, fmt.Sprintf("People read the name %+q beside it. Check that it is really theirs.", b.DisplayName))
		}
		return append(lines, scopes(b.Scopes))
	case *fsm.RegisterKey:
		lines := []string{fmt.Sprintf("Gives %s another key, %s.", name(b.Principal), keyID(b.PublicKey)), scopes(b.Scopes)}
		if b.Replaces != nil {
			lines = append(lines, fmt.Sprintf("Revokes key %s at once. This cannot be undone.", envelope.KeyID(*b.Replaces)))
		}
		return lines
	case *fsm.RevokePrincipalKey:
		return []string{fmt.Sprintf("Revokes key %s at once. This cannot be undone.", envelope.KeyID(b.Key))}
	case *fsm.SetDisplayName:
		return []string{setDisplayName(b)}
	case *fsm.SetWitnesses:
		return setWitnesses(b)
	case *fsm.AddNodes:
		return addNodes(b)
	case *fsm.RemoveNodes:
		return []string{
			fmt.Sprintf("Removes the nodes %s from the committee. They cannot return.", strings.Join(names(b.Nodes), " and ")),
			faultyAfter(b.Faulty), resizeEffect,
		}
	case *fsm.ReplaceNode:
		lines := []string{fmt.Sprintf("Replaces node %s by a new node. The old one cannot return.", name(b.Old))}
		return append(append(lines, newcomer(b.Newcomers()[0])...),
			"It takes effect once the new node has caught up and enough nodes of both committees have cosigned the same checkpoint.")
	case *fsm.CancelReplacement:
		return []string{fmt.Sprintf("Cancels the change in which node %s joins or leaves: the committee remains as it is. Names and keys of joining nodes cannot be used again.", name(b.Node))}
	case *fsm.RaiseRules:
		return raiseRules(b)
	}
	return nil
}

// describeMarkets describes commands about markets and their money, and returns nil for others.
func (d Describer) describeMarkets(body any) []string {
	switch b := body.(type) {
	case *fsm.RegisterMeters:
		return registerMeters(b)
	case *fsm.SetMeters:
		return d.setMeters(b.Meters)
	case *fsm.RebaseMeter:
		return []string{
			fmt.Sprintf("Restarts the register of meter %s at %s register units, measured %s.", name(b.Meter), phrase.Number(b.Register), Time(b.MeasuredAt)),
			fmt.Sprintf("Reason: %+q. The difference between the old and the new register is never paid.", b.Reason),
		}
	case *fsm.SetOracleWeight:
		w := b.OracleWeight
		if w.Weight == 0 {
			return []string{fmt.Sprintf("Oracle %s has no vote in market %s, from the next epoch on.", name(w.Oracle), name(w.Market))}
		}
		return []string{fmt.Sprintf("Gives oracle %s the weight %s in market %s, from the next epoch on.", name(w.Oracle), phrase.Number(w.Weight), name(w.Market))}
	case *fsm.SetMarket:
		from := fmt.Sprintf("They apply from epoch %s, or at once for a new market.", phrase.Number(b.ActivationEpoch))
		if b.ActivationEpoch == 0 {
			from = "They apply from the start: to a new market, or to one that has credited no reading."
		}
		return append([]string{fmt.Sprintf("Sets all parameters of market %s. %s", name(b.Market.Market), from)}, d.Market(b.Market)...)
	case *fsm.RollbackMarket:
		return []string{
			fmt.Sprintf("Undoes the change of market %s that applies from epoch %s on.", name(b.Market), phrase.Number(b.ActivationEpoch)),
			"If it applies already, the parameters from before it return with the next epoch. What was settled meanwhile stays as it is.",
		}
	case *fsm.SetProvider:
		return setProvider(b)
	case *fsm.Deposit:
		return []string{
			fmt.Sprintf("Credits %s to account %s, for money received from outside.", d.AmountOf(b.Asset, b.Amount), name(b.Account)),
			fmt.Sprintf("The reference %+q can be used once only.", b.Reference),
		}
	case *fsm.Correct:
		return d.correct(b)
	case *fsm.SetAsset:
		example := b.Asset.Phrase().Number("1250")
		return []string{
			fmt.Sprintf("Calls the money of the cluster %+q and writes %s behind amounts.", b.Asset.Name, name(b.Asset.Symbol)),
			fmt.Sprintf("An amount of 1,250 minor units is written %s. The number of digits behind the point can never change again.", example),
		}
	}
	return nil
}

// submitReadings describes the readings of each meter by the first and the last one.
func submitReadings(b *fsm.SubmitReadings) []string {
	lines := []string{fmt.Sprintf("Submits %s of market %s. Each is accepted or refused by itself.", phrase.Count(uint64(len(b.Readings)), "reading"), name(b.Market))}
	replaced := uint64(0)
	for rest := b.Readings; len(rest) > 0; {
		n := 0
		for ; n < len(rest) && rest[n].Meter == rest[0].Meter; n++ {
			if rest[n].Supersedes != nil {
				replaced++
			}
		}
		first, last := rest[0], rest[n-1]
		line := fmt.Sprintf("%s: %s register units on %s", name(first.Meter), phrase.Number(first.Register), Time(first.MeasuredAt))
		if n > 1 {
			line += fmt.Sprintf(", and so on to %s on %s (%d readings)", phrase.Number(last.Register), Time(last.MeasuredAt), n)
		}
		lines, rest = append(lines, line+"."), rest[n:]
	}
	if replaced > 0 {
		lines = append(lines, fmt.Sprintf("Replaces %s.", phrase.Count(replaced, "pending reading")))
	}
	return lines
}

// Attested counts the readings that a command votes on.
func Attested(b *fsm.Attest) (readings uint64) {
	for _, r := range b.Ranges {
		if r.To >= r.From {
			readings += r.To - r.From + 1
		}
	}
	return readings
}

func attest(b *fsm.Attest) []string {
	var spans []string
	for _, r := range b.Ranges {
		spans = append(spans, fmt.Sprintf("%d to %d (%s)", r.From, r.To, ShortHash(r.Hash[:])))
	}
	vote := "accepts all of them"
	if n := len(b.Rejects); n > 0 {
		vote = fmt.Sprintf("rejects %d and accepts the others", n)
	}
	striking := slices.DeleteFunc(slices.Clone(b.Exclusions), func(x fsm.Exclusion) bool { return x.Total == 0 })
	if len(striking) > 0 {
		vote += fmt.Sprintf(", but strikes units out of %d", len(striking))
	}
	lines := []string{
		fmt.Sprintf("Votes on %s of market %s: %s.", phrase.Count(Attested(b), "reading"), name(b.Market), vote),
		"Readings " + strings.Join(spans, ", ") + ". In brackets: the hash of these readings.",
	}
	if len(b.Rejects) > 0 {
		lines = append(lines, "Rejects "+numbers(b.Rejects, maxNumbers)+".")
	}
	if len(b.Values) > 0 {
		values := make([]string, 0, len(b.Values))
		for _, v := range b.Values {
			values = append(values, fmt.Sprintf("reading %d at %s", v.Number, phrase.Number(v.Register)))
		}
		lines = append(lines, "Values observed by the oracle, in register units: "+strings.Join(values, ", ")+".")
	}
	for _, x := range b.Exclusions {
		lines = append(lines, exclusion(x))
	}
	return lines
}

func exclusion(x fsm.Exclusion) string {
	if x.Total == 0 { // as for a repaired house
		return fmt.Sprintf("With reading %d, all units of its meter count, also those that were struck out (%s).", x.Number, name(x.Reason))
	}
	return fmt.Sprintf("With reading %d, %s register units of its meter do not count in all (%s).", x.Number, phrase.Number(x.Total), name(x.Reason))
}

func setProvider(b *fsm.SetProvider) []string {
	if b.Active {
		return []string{
			fmt.Sprintf("Readmits provider %s: its readings are accepted again.", name(b.Provider)),
			AfterSuspension,
			fmt.Sprintf("Reason: %+q.", b.Reason),
		}
	}
	return []string{
		fmt.Sprintf("Suspends provider %s: its new readings are refused until it is readmitted.", name(b.Provider)),
		"Readings that are accepted already are decided and settled.",
		fmt.Sprintf("Reason: %+q.", b.Reason),
	}
}

func setDisplayName(b *fsm.SetDisplayName) string {
	if b.DisplayName == "" {
		return fmt.Sprintf("Removes the display name of %s %s: people read only the id.", name(b.Kind), name(b.ID))
	}
	return fmt.Sprintf("Names %s %s: people read %+q beside the id. Check that the name is really theirs.", name(b.Kind), name(b.ID), b.DisplayName)
}

func raiseRules(b *fsm.RaiseRules) []string {
	if b.Release == "" {
		return []string{fmt.Sprintf("Keeps rules %d: withdraws the activation of the next rules, if it has not happened yet.", b.Rules)}
	}
	from := "as soon as"
	if b.FromHeight > 0 {
		from = fmt.Sprintf("from height %s on, and as soon as", phrase.Number(b.FromHeight))
	}
	return []string{
		fmt.Sprintf("Activates rules %d for the whole committee, %s enough nodes run release %s or a newer one.", b.Rules, from, name(b.Release)),
		"This cannot be undone.",
	}
}

func scopes(list []string) string {
	if len(list) == 0 {
		return "The key has all rights of its role."
	}
	return "The key has these rights only: " + strings.Join(names(list), ", ") + "."
}

func registerMeters(b *fsm.RegisterMeters) []string {
	lines := []string{fmt.Sprintf("Registers %s of market %s:", phrase.Count(uint64(len(b.Meters)), "meter"), name(b.Market))}
	for _, m := range b.Meters {
		lines = append(lines, fmt.Sprintf("  %s: %s is paid by %s; at most %s units per hour, with %d decimals; read every %s",
			name(m.Meter), name(m.Provider), name(m.Payer), phrase.Decimal(m.Capacity, m.Decimals), m.Decimals, phrase.Duration(m.IntervalMs)))
		if m.CountsFrom != 0 {
			lines = append(lines, "    units count from "+Time(m.CountsFrom)+" on")
		}
	}
	return lines
}

// Market describes all parameters of a market.
func (d Describer) Market(m genesis.Market) []string {
	settled := "Each reading is settled by itself"
	if m.BatchIntervalBlocks > 0 {
		settled = "One settlement covers a meter's readings of " + d.Count(m.BatchIntervalBlocks, "block")
	}
	return []string{
		fmt.Sprintf("Price: %s per %s%s (read from a %s), including a fee of %s.",
			d.AmountOf(m.Asset, fsm.Amount{Lo: m.UnitPrice}), name(m.Unit), unit.Beside(unit.PerKWh(d.ClusterMoney(), m.UnitPrice, m.Unit)), name(m.Noun), phrase.Percent(uint64(m.FeeBps)*100)),
		fmt.Sprintf("Quorum: %s of the oracle weight within %s. A reading may differ by %s from the median of the oracles.",
			phrase.Percent(uint64(m.QuorumThresholdPpm)), d.Count(m.ExpiryBlocks, "block"), phrase.Percent(uint64(m.DeviationPpm))),
		fmt.Sprintf("Times: clock error up to %s, age of a reading up to %s, dispute window %s.",
			d.span(m.SkewMs, phrase.Duration), d.span(m.MaxReadingAgeMs, phrase.Duration), d.Count(m.DisputeWindowBlocks, "block")),
		fmt.Sprintf("%s (mode %s). A meter's capacity counts for gaps of up to %s.", settled, name(m.Mode), d.span(m.MaxGapMs, phrase.Duration)),
		fmt.Sprintf("Disputes: bond at least %s, decided within %s, fine for a false reading %s of the refund.",
			d.Amount(fsm.Amount{Lo: m.DisputeBond}), d.Count(uint64(m.DisputeEpochs), "epoch"), phrase.Percent(uint64(m.SlashingRateBps)*100)),
		fmt.Sprintf("Limits: %s pending readings per meter, %s in total. Stage %s.",
			phrase.Number(uint64(m.MaxPendingPerMeter)), phrase.Number(uint64(m.MaxLiveReadings)), name(m.Stage)),
	}
}

func keyID(public [32]byte) envelope.KeyID { return envelope.KeyIDOf(public[:]) }
