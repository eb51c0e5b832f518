package oracle

// Deprecated: use [ReasonNotOwnMeter].
const ReasonOtherProvider = ReasonNotOwnMeter

// Deprecated: use [State.CheckConsistency].
func (s *State) Consistent() error { return s.CheckConsistency() }

// Deprecated: use [State.StartDisputeWindow].
func (s *State) Funded(market string, settlement uint64, c Clock) []Effect {
	return s.StartDisputeWindow(market, settlement, c)
}

// Deprecated: use [State.NewestReadingOfMeter].
func (s *State) NewestOfMeter(meter string) (newest Reading, ok bool) {
	return s.NewestReadingOfMeter(meter)
}

// Deprecated: use [State.CountOpen].
func (s *State) Open() (readings, settlements int) { return s.CountOpen() }

// Deprecated: use [State.LiveReadings].
func (s *State) Pending(market string, after uint64, yield func(Reading) bool) {
	s.LiveReadings(market, after, yield)
}

// Deprecated: use [State.LiveReadingsOfMeter].
func (s *State) PendingOfMeter(meter string, yield func(Reading) bool) {
	s.LiveReadingsOfMeter(meter, 0, yield)
}
