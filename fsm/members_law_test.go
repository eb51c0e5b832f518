package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"
	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// committeeTwin is a second, simplest possible implementation of the committee's rules.
// It has every seat's standing now and at every cut.
type committeeTwin struct {
	standing []string // by seat
	old      int      // the seat to be replaced while another node joins
	decided  uint64
	counted  map[uint64][]int // number of a cut → seats that counted there
}

func (w *committeeTwin) active() (seats []int) {
	for seat, standing := range w.standing {
		if standing == Active {
			seats = append(seats, seat)
		}
	}
	return seats
}

func (w *committeeTwin) joining() int { return slices.Index(w.standing, Joining) }

func count(of, among []int) (n int) {
	for _, seat := range of {
		if slices.Contains(among, seat) {
			n++
		}
	}
	return n
}

// takesEffect reports whether a tick with these cosignatures of a cut brings the change
// into effect.
func (w *committeeTwin) takesEffect(size uint64, cosigned []int, k int) bool {
	joining := w.joining()
	if joining < 0 || size <= w.decided || !slices.Contains(cosigned, joining) {
		return false
	}
	before := w.active()
	after := append(slices.DeleteFunc(slices.Clone(before), func(s int) bool { return s == w.old }), joining)
	return count(cosigned, before) >= k && count(cosigned, after) >= k
}

// Random decisions of the admins and random signatures keep three laws: the committee
// has a constant size, only its members count, and no node joins without k of both
// committees and its own signature.
func TestCommitteeLaws(t *testing.T) {
	property.CheckCostly(t, 20, func(rt *rapid.T) {
		r := newRig(t)
		w := &committeeTwin{standing: []string{Active, Active, Active}, counted: map[uint64][]int{}}
		policies := map[uint64][32]byte{}
		for step := range rapid.IntRange(5, 30).Draw(rt, "steps") {
			before := slices.Clone(w.standing)
			switch rapid.SampledFrom([]string{"entry", "tick", "tick", "tick", "tick", "decide", "cancel", "restore"}).Draw(rt, "act") {
			case "decide":
				r.decideAny(rt, w, fmt.Sprint("node-", step))
			case "cancel":
				r.cancelAny(rt, w)
			case "restore":
				r.m = restore(t, r, r.m.View())
			case "tick":
				r.entryOf(rt, w, w.anySeats(rt, "clocks", Active))
			case "entry":
				r.entryOf(rt, w, nil)
			}
			r.checkCommittee(rt, w, before)
			// The policy for a size that the journal has reached never changes.
			v := r.m.View()
			policies[v.TreeSize()] = v.Policy().Hash()
			for size, hash := range policies {
				if v.PolicyAt(size).Hash() != hash {
					rt.Fatalf("the policy of size %d has changed", size)
				}
			}
		}
		if again := r.replay().View(); again.Digest() != r.m.View().Digest() {
			rt.Fatal("replay is another state")
		}
	})
}

// anySeats draws seats: in most cases all seats with the standings, because few entries
// would be accepted otherwise, and else any.
func (w *committeeTwin) anySeats(t *rapid.T, what string, standings ...string) (seats []int) {
	var all []int
	for seat, standing := range w.standing {
		all = append(all, seat)
		if slices.Contains(standings, standing) {
			seats = append(seats, seat)
		}
	}
	if rapid.IntRange(0, 2).Draw(t, what+" are all") > 0 {
		return seats
	}
	seats = rapid.SliceOfNDistinct(rapid.SampledFrom(all), 1, len(all), rapid.ID[int]).Draw(t, what)
	slices.Sort(seats)
	return seats
}

func (r *rig) decideAny(t *rapid.T, w *committeeTwin, name string) {
	old := rapid.IntRange(0, len(w.standing)-1).Draw(t, "old")
	size := r.m.View().TreeSize()
	n := newNode(name, 20+len(w.standing))
	if rapid.IntRange(0, 3).Draw(t, "used") == 0 {
		n = r.m.state.members[rapid.IntRange(0, len(w.standing)-1).Draw(t, "whose")].Node
		n.PeerAddress, n.APIAddress = "127.0.0.1:1", "https://127.0.0.1:1"
	}
	o := r.send(r.threshold(r.replacement(r.m.state.members[old].Name, n)))[0]
	joining := w.joining()
	want := w.standing[old] == Active && n.Name == name && (joining < 0 || w.old == old)
	if (o.Refusal == nil) != want {
		t.Fatalf("seat %d by %s: %v", old, n.Name, o.Refusal)
	}
	if !want {
		return
	}
	if joining >= 0 {
		w.standing[joining] = Retired
		size++ // the receipt of the superseded change comes first
	}
	w.standing, w.old, w.decided = append(w.standing, Joining), old, size+2
}

func (r *rig) cancelAny(t *rapid.T, w *committeeTwin) {
	seat := rapid.IntRange(0, len(w.standing)-1).Draw(t, "seat")
	o := r.send(r.threshold(&CancelReplacement{Node: r.m.state.members[seat].Name}))[0]
	if want := w.standing[seat] == Joining; (o.Refusal == nil) != want {
		t.Fatalf("cancel seat %d, %s: %v", seat, w.standing[seat], o.Refusal)
	} else if want {
		w.standing[seat] = Retired
	}
}

// entryOf applies an entry with these clocks, and at random with a cut and with
// cosignatures of an earlier cut. It compares the result with the twin.
func (r *rig) entryOf(t *rapid.T, w *committeeTwin, clocks []int) {
	r.now += 1_000
	e := &Entry{Cut: rapid.Bool().Draw(t, "cut")}
	if clocks != nil {
		r.clockSeats = clocks
		e.ClockStatements = r.clockStatements()
	}
	var cut Cut
	var cosigned []int
	if cuts := r.m.state.cuts; len(cuts) > 0 && rapid.IntRange(0, 3).Draw(t, "cosigned") > 0 {
		cut = cuts[rapid.IntRange(max(0, len(cuts)-3), len(cuts)-1).Draw(t, "which")]
		r.cut, r.cosignerSeats = &cut, w.anySeats(t, "cosigners", Active, Joining)
		cosigned = r.cosignerSeats
		e.Cosigned = r.cosigned()
	}
	result := r.apply(e)
	k := r.m.View().K()
	good := (clocks == nil || len(clocks) >= 2 && count(clocks, w.active()) == len(clocks)) &&
		(cosigned == nil || count(cosigned, w.counted[cut.Number]) >= k)
	if result.Refused == good {
		t.Fatalf("clocks of %v, cut %d cosigned by %v, standings %v: refused %v", clocks, cut.Number, cosigned, w.standing, result.Refused)
	}
	if result.Refused {
		return
	}
	if result.Cut != nil {
		w.counted[result.Cut.Number] = w.active()
	}
	effective := slices.ContainsFunc(result.Receipts, func(rc Receipt) bool { return rc.Kind == KindPolicy })
	if want := clocks != nil && cosigned != nil && w.takesEffect(cut.Size, cosigned, k); effective != want {
		t.Fatalf("cut %d of size %d, decided at %d, cosigned by %v, standings %v: in effect %v", cut.Number, cut.Size, w.decided, cosigned, w.standing, effective)
	} else if want {
		w.standing[w.joining()], w.standing[w.old] = Active, Retired
	}
}

func (r *rig) checkCommittee(t *rapid.T, w *committeeTwin, before []string) {
	v := r.m.View()
	for seat, m := range v.Members() {
		if int(m.Seat) != seat || m.Standing() != w.standing[seat] {
			t.Fatalf("seat %d is %s, the twin says %s", seat, m.Standing(), w.standing[seat])
		}
		if seat < len(before) && slices.Index([]string{Joining, Active, Retired}, m.Standing()) < slices.Index([]string{Joining, Active, Retired}, before[seat]) {
			t.Fatalf("seat %d was %s and is %s", seat, before[seat], m.Standing())
		}
	}
	if n := len(w.active()); n != 3 || len(v.Policy().Witnesses) != 3 {
		t.Fatalf("%d are active", n)
	}
	if v.NeedsCut() != (r.m.state.dirty || w.joining() >= 0) {
		t.Fatal("a pending change and no cut is wanted")
	}
	if err := r.m.state.consistent(); err != nil {
		t.Fatal(err)
	}
}

// A header that is valid except for one change by a hostile leader is refused as a
// whole and changes no node's standing.
func TestHostileTransitions(t *testing.T) {
	for name, alter := range map[string]func(r *rig, c *Cosigned){
		"another's signature for the new node":  func(_ *rig, c *Cosigned) { c.Signatures[2].Sig = c.Signatures[0].Sig },
		"the new node's with another time":      func(_ *rig, c *Cosigned) { c.Signatures[2].Time++ },
		"the new node twice":                    func(_ *rig, c *Cosigned) { c.Signatures = append(c.Signatures, c.Signatures[2]) },
		"the wrong order":                       func(_ *rig, c *Cosigned) { c.Signatures[1], c.Signatures[2] = c.Signatures[2], c.Signatures[1] },
		"a seat that nobody has":                func(_ *rig, c *Cosigned) { c.Signatures[2].Node = 4 },
		"the highest seat":                      func(_ *rig, c *Cosigned) { c.Signatures[2].Node = 255 },
		"another cut":                           func(_ *rig, c *Cosigned) { c.Cut-- },
		"a cut that will be":                    func(_ *rig, c *Cosigned) { c.Cut += 2 },
		"the new node and one of the committee": func(_ *rig, c *Cosigned) { c.Signatures = slices.Delete(c.Signatures, 1, 2) },
		"the new node's by its node key": func(r *rig, c *Cosigned) {
			cut, _ := r.m.View().CutNumbered(c.Cut)
			message := proof.CosignedMessage(c.Signatures[2].Time, r.m.state.checkpoint(cut))
			copy(c.Signatures[2].Sig[:], ed25519.Sign(r.node[3], message))
		},
		"the new node's that no verifier outside accepts": func(r *rig, c *Cosigned) {
			cut, _ := r.m.View().CutNumbered(c.Cut)
			c.Signatures[2] = r.divergentCosignature(3, c.Signatures[2].Time, r.m.state.checkpoint(cut))
		},
	} {
		r := newRig(t)
		r.tick()
		r.must(r.threshold(r.replacement("node-c", newNode("node-d", 2))))
		r.pass(2)
		r.cosignerSeats = []int{0, 1, 3}
		good := r.cosigned()
		altered := &Cosigned{Cut: good.Cut, Signatures: slices.Clone(good.Signatures)}
		alter(r, altered)
		if !r.apply(&Entry{ClockStatements: r.clockStatements(), Cosigned: altered}).Refused {
			t.Errorf("%s: not refused", name)
		}
		if m, _ := r.m.View().MemberNamed("node-d"); m.Standing() != Joining || m.Seen {
			t.Errorf("%s: node-d is %s", name, m.Standing())
		}
		r.apply(&Entry{ClockStatements: r.clockStatements(), Cosigned: good})
		if m, _ := r.m.View().MemberNamed("node-d"); m.Standing() != Active {
			t.Errorf("%s: the honest header is refused", name)
		}
	}
}

// When all seats are used, a replacement is refused and the cluster continues.
func TestSeatsRunOut(t *testing.T) {
	r := newRig(t)
	r.tick()
	for i := 3; i < MaxSeats; i++ {
		r.must(r.threshold(r.replacement("node-c", newNode(fmt.Sprint("node-", i), i))))
	}
	o := r.send(r.threshold(r.replacement("node-c", newNode("one-more", 300))))[0]
	if o.Refusal == nil || o.Refusal.Code != LimitExceeded || o.Refusal.Field("limit") != "seats" {
		t.Fatalf("%v", o.Refusal)
	}
	r.pass(2)
	r.cosignerSeats = []int{0, 1, MaxSeats - 1}
	r.pass(1)
	if m, _ := r.m.View().Member(MaxSeats - 1); m.Standing() != Active {
		t.Errorf("the last one is %s", m.Standing())
	}
	restore(t, r, r.m.View())
}

// Snapshots with rows of members that no history leads to are refused.
func TestForgedMembersAreRefused(t *testing.T) {
	base := replaced(t)
	for name, forge := range map[string]func(s *state){
		"a fourth active":           func(s *state) { s.changeMember(3, func(m *Member) { m.From, m.Until = 0, NoEnd }) },
		"one less":                  func(s *state) { s.changeMember(0, func(m *Member) { m.Until = 9 }) },
		"genesis' node another":     func(s *state) { s.changeMember(0, func(m *Member) { m.APIAddress = "https://x" }) },
		"a change forgotten":        func(s *state) { s.changes = s.changes[:2] },
		"a change without a member": func(s *state) { s.members = s.members[:5] },
		"counting from elsewhere":   func(s *state) { s.changeMember(5, func(m *Member) { m.From-- }) },
		"an unknown standing":       func(s *state) { s.changes = slices.Clone(s.changes); s.changes[0].Standing = "gone" },
		"a change pending for ever": func(s *state) {
			s.changes = slices.Clone(s.changes)
			s.changes[0].Standing, s.changes[0].Ended = proof.PolicyPending, 0
			s.changeMember(3, func(m *Member) { m.Until = NoEnd })
		},
		"a name twice":          func(s *state) { s.changeMember(4, func(m *Member) { m.Name = "node-x" }) },
		"no sealed log key":     func(s *state) { s.changeMember(5, func(m *Member) { m.SealedLogKey = nil }) },
		"a transition too soon": func(s *state) { s.changes = slices.Clone(s.changes); s.changes[2].Cut.Size = 1 },
	} {
		m := base.twin()
		forge(m.state)
		if err := m.state.consistent(); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	if err := base.m.state.consistent(); err != nil {
		t.Error(err)
	}
}

// A pending change was decided behind the change before it, and within the journal.
func TestLeafOfAPendingChange(t *testing.T) {
	for decided, valid := range map[uint64]bool{5: false, 6: true, 9: true, 10: false} {
		err := eraRecord{size: 10}.checkChange(Change{Standing: proof.PolicyPending, Decided: decided}, 5, true)
		if (err == nil) != valid {
			t.Errorf("decided at leaf %d: %v", decided, err)
		}
	}
}
