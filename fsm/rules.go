package fsm

import (
	"fmt"
	"slices"
)

// RulesVersion is a set of rules for verification, parsing and transitions, known by its
// number. A committee follows one of them at a time.
type RulesVersion struct {
	Number uint32
	// Release is the first release that knows these rules.
	Release string
	// commands exist from this number on.
	commands []Type
}

// rulesTable lists all rules that this program knows, with consecutive numbers. Nothing else
// defines the content of a number: new commands are in its row, and each changed behaviour is a
// constant beside the table, which the changed code compares with state.rules. Everything else
// belongs to the first row. A released row is frozen, and the first four are released: see deploy/journals.
var rulesTable = append([]RulesVersion{
	{Number: 1, Release: "v1.0.0"},
	{Number: rules2, Release: "v1.1.0", commands: []Type{
		TypeSetAgreement, TypeSetMeters, TypeSetAdminRules, TypeRevokePrincipal, TypeSetAccount, TypeDebit, TypeRecall, TypeSetBudget,
	}},
	{Number: rules3, Release: "v1.2.0", commands: []Type{TypeCorrect}},
	{Number: rules4, Release: "v1.4.0", commands: []Type{TypeTakeTransfers, TypeRecordStatement, TypeAttestPrices, TypeSetPrices}},
}, nextRules...)

// rules2 also bring payouts without a request, notices of owed payouts, dispute windows that wait for a recovery,
// witnesses with ML-DSA-44 keys, and the changes behind UseRules of packages oracle and treasury.
const rules2 = 2

// rules3 change nothing that rules 2 accept.
const rules3 = 3

// rules4 give the digest of a large state more cuts. They change nothing else until one of their commands is used.
const rules4 = 4

// OldestRules returns the oldest rules that this program knows.
func OldestRules() RulesVersion { return rulesTable[0] }

// NewestRules returns the newest rules that this program knows.
func NewestRules() RulesVersion { return rulesTable[len(rulesTable)-1] }

// RulesNumbered returns the rules with a number, if this program knows them.
func RulesNumbered(number uint32) (RulesVersion, bool) {
	if KnowsRules(number, "") != nil {
		return RulesVersion{}, false
	}
	return rulesTable[number-OldestRules().Number], true
}

// rulesOf returns the rules that a command needs.
func rulesOf(tag Type) RulesVersion {
	for _, r := range rulesTable[1:] {
		if slices.Contains(r.commands, tag) {
			return r
		}
	}
	return rulesTable[0]
}

// KnowsRules returns an UnknownRulesError unless this program knows the rules. release may
// be empty.
func KnowsRules(number uint32, release string) error {
	if number < OldestRules().Number || number > NewestRules().Number {
		return &UnknownRulesError{number, release}
	}
	return nil
}

// UnknownRulesError reports that the committee follows rules that this program does not
// know. Nothing is damaged: the right release continues on the same data.
type UnknownRulesError struct {
	Rules   uint32
	Release string // the first release that knows them, "" if that is not known
}

func (e *UnknownRulesError) Error() string {
	release := "a release that knows them"
	if e.Release != "" {
		release = "release " + e.Release + " or a newer one"
	}
	known := fmt.Sprint("rules ", OldestRules().Number)
	if newest := NewestRules().Number; newest > OldestRules().Number {
		known += fmt.Sprint(" to ", newest)
	}
	return fmt.Sprintf("the committee follows rules %d, and this program knows only %s: install %s, and start it on the same data", e.Rules, known, release)
}

// Raise is a decision of the admins to follow the next rules.
type Raise struct {
	Number  uint32
	Release string // the first release that knows them
	// FromHeight is the earliest height at which the rules can become active.
	FromHeight uint64
}

// DueAt reports whether the raise can become active at a height.
func (r Raise) DueAt(height uint64) bool { return r.FromHeight <= height }

// KnownWith reports whether a program with these newest rules knows those of the raise.
func (r Raise) KnownWith(newest uint32) bool { return newest >= r.Number }

// Support takes the newest rules that active nodes state in one tick. It returns how many of these nodes know the
// rules of the raise, and whether they activate it once it is due. needed is k.
func (r Raise) Support(stated []uint32, needed int) (know int, enough bool) {
	for _, newest := range stated {
		if r.KnownWith(newest) {
			know++
		}
	}
	return know, know >= needed
}

// activeRules are the rules that a state follows.
type activeRules struct {
	number  uint32
	release string // the first release that knows them, "" for those of the founding
	next    Raise  // zero if none is decided
}

// foundingRules are the rules of every new cluster.
var foundingRules = activeRules{number: 1}

// Rules returns the number of the active rules.
func (v *View) Rules() uint32 { return v.state.rules.number }

// Release returns the first release that knows the active rules, or "" for the rules of the
// founding.
func (v *View) Release() string { return v.state.rules.release }

// Raise returns the decided raise that is not active yet, if there is one.
func (v *View) Raise() (Raise, bool) { return v.state.rules.next, v.state.rules.next != Raise{} }

// RaiseDue reports whether a raise waits only for a tick in which enough nodes state that
// they know its rules.
func (v *View) RaiseDue() bool { return v.state.raiseDue() }

// CheckRules returns an UnknownRulesError if this program does not know the active rules. It
// must then apply no further entry.
func (v *View) CheckRules() error { return v.state.checkRules() }

// CheckRules is [View.CheckRules] for the machine's current state.
func (m *Machine) CheckRules() error { return m.state.checkRules() }

func (s *state) checkRules() error { return KnowsRules(s.rules.number, s.rules.release) }

func (s *state) raiseDue() bool {
	return s.rules.next != Raise{} && s.rules.next.DueAt(s.clock.height)
}

// checkCommandRules refuses a command that the active rules do not contain.
func (s *state) checkCommandRules(c *Command) *Refusal {
	if need := rulesOf(c.Type); need.Number > s.rules.number {
		return refuse(NotActivated, number("rules", uint64(need.Number)), number("active", uint64(s.rules.number)), Field{"release", need.Release})
	}
	return nil
}

// hasNewerCommand reports whether an entry has a command that the active rules do not
// contain. Older programs cannot decode such an entry.
func (s *state) hasNewerCommand(e *Entry) bool {
	return slices.ContainsFunc(e.Commands, func(c *Command) bool { return rulesOf(c.Type).Number > s.rules.number })
}

// RaiseRules decides to follow the next rules.
type RaiseRules struct {
	ThresholdHeader `doc:"Activates the next rules. They become active after the first tick at or above from_height in which k active nodes state that they know them. Nodes that do not know them stop then, and name the release that they need."`
	Rules           uint32 `json:"rules" doc:"the number after the active one; the active one itself withdraws a raise that is not active yet"`
	Release         string `json:"release" doc:"the first release that supports this protocol version, such as v1.2.0"`
	FromHeight      uint64 `json:"from_height" doc:"earliest height of the activation; 0 for as soon as possible"`
}

// maxRelease bounds the name of a release, in bytes.
const maxRelease = 32

func validRelease(name string) bool {
	return len(name) > 0 && len(name) <= maxRelease && !slices.ContainsFunc([]byte(name), func(c byte) bool {
		return (c < '0' || c > '9') && (c < 'a' || c > 'z') && c != '.' && c != '-'
	})
}

func (b *RaiseRules) apply(a *apply, _ []string) ([]Field, *Refusal) {
	r := &a.s.rules
	active, next := uint64(r.number), uint64(r.next.Number)
	if b.Rules == r.number && next != 0 {
		r.next = Raise{}
		return []Field{number("rules", active), number("withdrawn", next)}, nil
	}
	if b.Rules != r.number+1 {
		return nil, refuse(InvalidTransition, number("rules", uint64(b.Rules)), number("current", active), number("allowed", active+1))
	}
	if !validRelease(b.Release) {
		return nil, outOfRange("release")
	}

	r.next = Raise{b.Rules, b.Release, b.FromHeight}
	return []Field{number("rules", uint64(b.Rules)), {"release", b.Release}, number("from_height", b.FromHeight)}, nil
}

// activateRules makes a due raise active for the entries that follow this one, if k active
// nodes state in this tick that they know its rules. A node that does not know them applies
// this entry like all others, and none after it.
func (a *apply) activateRules() {
	if !a.s.raiseDue() {
		return
	}
	var stated []uint32
	for _, st := range a.entry.ClockStatements { // only active nodes make these
		stated = append(stated, st.Rules)
	}
	next := a.s.rules.next
	know, enough := next.Support(stated, a.s.needed())
	if !enough {
		return
	}
	a.receipt(KindRules, &RulesReceipt{ReceiptHead: a.head(KindRules), Rules: next.Number, Release: next.Release, Nodes: uint32(know)})
	a.s.useRules(activeRules{number: next.Number, release: next.Release})
}

// useRules makes the state and its parts follow rules.
func (s *state) useRules(r activeRules) {
	s.rules = r
	s.oracle.UseRules(r.number)
	s.book.UseRules(r.number)
}

// RulesReceipt states that the entries after this one follow other rules.
type RulesReceipt struct {
	ReceiptHead `doc:"All entries after this one follow the rules with this number."`
	Rules       uint32 `json:"rules"`
	Release     string `json:"release" doc:"the first release that supports this protocol version"`
	Nodes       uint32 `json:"nodes" doc:"active nodes that stated in the same entry that they know them"`
}

// consistentRules checks that a decision led to the state's rules.
func (s *state) consistentRules() error {
	if next := s.rules.next; next != (Raise{}) && (next.Number != s.rules.number+1 || !validRelease(next.Release)) {
		return fmt.Errorf("rules %d are active, and rules %d (%q) follow", s.rules.number, next.Number, next.Release)
	}
	return s.checkRules()
}
