package oracle

// ValidateSetPrices checks the arguments of [State.SetPrices] by themselves.
func ValidateSetPrices(p Prices, highest uint64) *Refusal {
	if ref := p.Validate(); ref != nil {
		return ref
	}
	if highest > maxUnitPrice {
		return malformed("highest", ReasonOutOfRange)
	}
	return checkHighest(p.Steps(), highest)
}

// SetPrices lets the admins begin a series, or replace its steps after p.From. It drops all votes.
func (s *State) SetPrices(c Clock, p Prices, highest uint64) ([]Effect, *Refusal) {
	b := s.book(p.Market)
	if b == nil {
		return nil, notFound(KindMarket, p.Market)
	}
	if ref := ValidateSetPrices(p, highest); ref != nil {
		return nil, ref
	}
	p.From = b.series.SetFrom(p)
	if ref := b.checkPricesFrom(c, p.From); ref != nil {
		return nil, ref
	}
	next, ref := b.series.changed(c, p.From, p.Steps())
	if ref != nil {
		return nil, ref
	}

	next.Highest, next.Votes = highest, nil
	b.series = next
	return []Effect{PricesChanged{Prices: p}}, nil
}

// SetFrom returns the time after which the admins' prices replace the steps. Without steps, a time after the end of the
// series means that end, so that only the highest price changes.
func (s Series) SetFrom(p Prices) int64 {
	if len(p.Until) == 0 && s.Awaits(p.From) {
		return s.PricedUntil()
	}
	return p.From
}

// checkPricesFrom checks the time after which the admins set prices. No reading may have been measured after it.
func (b *book) checkPricesFrom(c Clock, from int64) *Refusal {
	hasReadings := b.hasCredited() || b.live.Len() > 0
	earliest := c.Now + b.row.SkewMs
	switch {
	case !b.series.Exists() && b.row.UnitPrice < MinSeriesPrice:
		return refuse(InvalidTransition, Field{"reason", ReasonCoarse}, Field{"current", u64(b.row.UnitPrice)}, Field{"allowed", u64(MinSeriesPrice)})
	case b.series.Awaits(from):
		return b.series.hole()
	case hasReadings && from != b.series.PricedUntil() && from < earliest:
		return refuse(InvalidTransition, Field{"reason", ReasonBackdated}, Field{"market", b.row.ID},
			Field{"earliest", i64(earliest)}, Field{"priced_until", i64(b.series.PricedUntil())})
	}
	return nil
}

// AttestPrices replaces an oracle's vote by those of the steps that follow the series. The series then grows as far as
// oracles with the required weight state the same price as this vote for every instant.
func (s *State) AttestPrices(c Clock, oracle string, p Prices) ([]Effect, *Refusal) {
	b, vote, ref := s.checkPriceVote(oracle, p)
	if ref != nil {
		return nil, ref
	}
	next, end, voters := b.series, b.series.PricedUntil(), b.mustElectorate(b.newest)
	votes := next.votesOf(voters, PriceVote{oracle, vote})
	until, agreeing := agreedUntil(voters, votes, vote, end)
	var effects []Effect
	if until > end {
		added := stepsUpTo(vote, until)
		if next, ref = next.changed(c, end, added); ref != nil {
			return nil, ref
		}
		effects = []Effect{PricesChanged{PricesOf(p.Market, end, added), agreeing}}
	}

	next.Votes = nil
	for i, steps := range votes {
		if rest := StepsAfter(steps, until); len(rest) > 0 {
			next.Votes = append(next.Votes, PriceVote{voters.Members[i].Oracle, rest})
		}
	}
	b.series = next
	return effects, nil
}

// checkPriceVote checks a vote, and returns its steps that follow the series.
func (s *State) checkPriceVote(oracle string, p Prices) (*book, []Step, *Refusal) {
	b := s.book(p.Market)
	if b == nil {
		return nil, nil, notFound(KindMarket, p.Market)
	}
	if ref := p.Validate(); ref != nil {
		return nil, nil, ref
	}
	switch {
	case !b.mayVote(oracle, nil):
		return nil, nil, refuse(Unauthorized, Field{"reason", ReasonNotElectorate}, Field{"oracle", oracle})
	case !b.series.Exists():
		return nil, nil, refuse(InvalidTransition, Field{"reason", ReasonNoSeries}, Field{"market", p.Market})
	case b.series.Awaits(p.From):
		return nil, nil, b.series.hole()
	}
	vote := StepsAfter(p.Steps(), b.series.PricedUntil())
	return b, vote, checkHighest(vote, b.series.Highest)
}

// votesOf returns the vote of each member, given the newest one. Former members lose theirs.
func (e Series) votesOf(voters *Electorate, newest PriceVote) [][]Step {
	votes := make([][]Step, len(voters.Members))
	for _, list := range [...][]PriceVote{e.Votes, {newest}} {
		for _, v := range list {
			if i, ok := voters.member(v.Oracle); ok {
				votes[i] = v.Steps
			}
		}
	}
	return votes
}

// agreedUntil returns how far members with the required weight agree with a vote, and who they are.
func agreedUntil(voters *Electorate, votes [][]Step, vote []Step, from int64) (until int64, oracles []string) {
	reach := make([]int64, len(votes))
	for i, other := range votes {
		reach[i], _ = SameUntil(vote, other, from)
	}
	until = from
	for _, candidate := range reach {
		var agreeing uint64
		for i := range reach {
			if reach[i] >= candidate {
				agreeing |= 1 << i
			}
		}
		if voters.weigh(agreeing) >= voters.Required {
			until = max(until, candidate)
		}
	}
	for i, m := range voters.Members {
		if reach[i] >= until {
			oracles = append(oracles, m.Oracle)
		}
	}
	return until, oracles
}

// changed returns the series with other steps after a time. It refuses to merge a step that is not over.
func (e Series) changed(c Clock, from int64, added []Step) (Series, *Refusal) {
	next, merged := e.with(from, added)
	if merged > c.Now {
		return e, limitExceeded(LimitSteps, MaxSteps)
	}
	return next, nil
}

func checkHighest(steps []Step, highest uint64) *Refusal {
	for _, s := range steps {
		if s.UnitPrice > highest {
			return refuse(InvalidTransition, Field{"reason", ReasonAboveHighest},
				Field{"until", i64(s.Until)}, Field{"unit_price", u64(s.UnitPrice)}, Field{"highest", u64(highest)})
		}
	}
	return nil
}

// hole refuses steps that begin after the end of the series.
func (e Series) hole() *Refusal {
	return refuse(InvalidTransition, Field{"reason", ReasonHole}, Field{"priced_until", i64(e.PricedUntil())})
}

// checkPriced refuses a time of measuring that has no price yet.
func (e Series) checkPriced(measuredAt int64) *Refusal {
	if e.Awaits(measuredAt) {
		return limitExceeded(LimitPricedUntil, uint64(e.PricedUntil()))
	}
	return nil
}
