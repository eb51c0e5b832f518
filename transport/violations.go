package transport

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	countedHours = 24
	maxViolators = 1024 // principals with a count of their own
	shownNewest  = 100  // of them in one answer
)

// hourly counts events by hour, for the present hour and the 24 before it.
type hourly struct {
	Counts [countedHours + 1]uint64 `json:"counts"`
	Hour   int                      `json:"hour"` // the newest one that has a count
}

// turnTo forgets the counts that are too old in an hour.
func (h *hourly) turnTo(hour int) {
	for range min(hour-h.Hour, len(h.Counts)) {
		h.Hour++
		h.Counts[h.Hour%len(h.Counts)] = 0
	}
	h.Hour = max(h.Hour, hour)
}

// add counts an event, and returns the count of its hour.
func (h *hourly) add(hour int) uint64 {
	h.turnTo(hour)
	h.Counts[h.Hour%len(h.Counts)]++
	return h.Counts[h.Hour%len(h.Counts)]
}

func (h *hourly) sum(hour int) (sum uint64) {
	h.turnTo(hour)
	for _, n := range h.Counts {
		sum += n
	}
	return sum
}

// violations counts commands and reads that registered keys sent without the right to them, and that were
// refused. The log has few of them, so each node counts those of its own clients.
//
// A violation counts only if the key has signed it. So nobody can accuse others, and strangers use no memory.
// Each principal has one count and its newest violation. So a flood by one hides no others.
type violations struct {
	started time.Time // of this process
	began   time.Time // hour 0, which may be that of an earlier process

	mu  sync.Mutex
	all hourly
	by  map[string]*violator // by principal
}

type violator struct {
	All      hourly            `json:"all"`
	Commands hourly            `json:"commands"` // the violations that are no reads
	Key      envelope.KeyID    `json:"key"`      // of the newest command
	Newest   api.Violation     `json:"newest"`
	Command  envelope.Identity `json:"command"` // of the newest one; zero if it is a read
}

func newViolations(now time.Time) *violations {
	return &violations{started: now, began: now, by: map[string]*violator{}}
}

func (v *violations) hourOf(now time.Time) int { return max(int(now.Sub(v.began)/time.Hour), 0) }

// add counts a violation, unless its command is the newest one of its principal again: clients resend. Once
// maxViolators principals have a count, those of others are only in the sum. It reports whether this is
// the principal's first violation in this hour, or its first by a command.
func (v *violations) add(one api.Violation, command envelope.Identity, now time.Time) (first bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	hour, who := v.hourOf(now), v.by[one.Principal]
	if who != nil && who.Command == command && command != (envelope.Identity{}) {
		return false
	}
	v.all.add(hour)
	if who == nil {
		if len(v.by) >= maxViolators {
			maps.DeleteFunc(v.by, func(_ string, old *violator) bool { return old.All.sum(hour) == 0 })
		}
		if len(v.by) >= maxViolators {
			return false
		}
		who = &violator{All: hourly{Hour: hour}, Commands: hourly{Hour: hour}}
		v.by[one.Principal] = who
	}
	first = who.All.add(hour) == 1
	if command != (envelope.Identity{}) {
		first = who.Commands.add(hour) == 1
		who.Key, _ = envelope.ParseKeyID(one.Key) // this node wrote it
	}
	one.At = now.UnixMilli()
	who.Newest, who.Command = one, command
	return first
}

// report returns the counts of the last 24 hours. They begin with a whole hour. ended reports whether a key has ended.
func (v *violations) report(now time.Time, ended func(envelope.KeyID) bool) api.Violations {
	v.mu.Lock()
	defer v.mu.Unlock()
	hour := v.hourOf(now)
	out := api.Violations{
		Count: api.Uint64(v.all.sum(hour)), Newest: []api.Violation{},
		Since: v.began.Add(time.Duration(max(hour-countedHours, 0)) * time.Hour).UnixMilli(),
	}
	for _, who := range v.by {
		if count := who.All.sum(hour); count > 0 {
			who.Newest.Count, who.Newest.Commands = api.Uint64(count), api.Uint64(who.Commands.sum(hour))
			who.Newest.Ended = who.Newest.Commands > 0 && ended(who.Key)
			out.Newest = append(out.Newest, who.Newest)
		}
	}
	slices.SortFunc(out.Newest, func(a, b api.Violation) int {
		return cmp.Or(cmp.Compare(min(b.Commands, 1), min(a.Commands, 1)), cmp.Compare(b.At, a.At), cmp.Compare(a.Principal, b.Principal))
	})
	out.Newest = out.Newest[:min(len(out.Newest), shownNewest)]
	return out
}

// savedViolations is the stored form of the counts.
type savedViolations struct {
	Began int64               `json:"began"` // unix ms
	All   hourly              `json:"all"`
	By    map[string]violator `json:"by"`
}

func (v *violations) saved() savedViolations {
	v.mu.Lock()
	defer v.mu.Unlock()
	out := savedViolations{Began: v.began.UnixMilli(), All: v.all, By: map[string]violator{}}
	for principal, who := range v.by {
		out.By[principal] = *who
	}
	return out
}

// restore continues the counts of an earlier process. If the clock was set back, their newest hour becomes the present one.
func (v *violations) restore(saved savedViolations) {
	v.began = v.started.Add(-max(v.started.Sub(time.UnixMilli(saved.Began)), 0)) // keeps the monotonic clock
	bounded := func(h hourly) hourly {
		h.Hour = min(max(h.Hour, 0), v.hourOf(v.started))
		return h
	}
	v.all = bounded(saved.All)
	for principal, who := range saved.By {
		who.All, who.Commands = bounded(who.All), bounded(who.Commands)
		v.by[principal] = &who
	}
}

// countViolation counts a violation by the owner of a key. Reads have no identity.
func (srv *Server) countViolation(key *fsm.Key, name string, code fsm.Code, command envelope.Identity) {
	one := api.Violation{Principal: key.Principal, Key: key.ID.String(), Command: name, Code: string(code)}
	if first := srv.violations.add(one, command, srv.config.Node.Clock()); first {
		srv.saveActivity() // before the response, so that no crash hides the principal
	}
}

// refusedAtDoor counts a command that this node refuses before it has checked a signature. If the reason is
// the role of a key, it checks each signature as if it were the only one, so that every signer without the
// right counts, and a signature that is not valid hides nobody. An address without budget for that gets no
// more answers soon, and this violation is not its first.
func (srv *Server) refusedAtDoor(address netip.Prefix, c *fsm.Command, refusal *fsm.Refusal) {
	srv.countRefusal(c, refusal)
	if c == nil || refusal.Code != fsm.Unauthorized || srv.charge(address, len(c.Sigs), time.Now()) != nil {
		return
	}
	v, e := srv.config.Node.View(), c.Envelope()
	for _, signature := range e.Signatures {
		alone := e
		alone.Signatures = []envelope.Signature{signature}
		signed, malformed := fsm.FromEnvelope(alone)
		if malformed != nil {
			continue // cannot happen: the whole command was well-formed
		}
		if proven := v.Check(signed); proven != nil {
			srv.refusedSigned(v, signed, proven)
		}
	}
}

// refusedByCommittee counts a violation in the answer of the leader, who has checked the signatures. Readers of
// the journal know refused commands and could send them again. So only a command from an entry after known counts,
// the last one before it was submitted.
func (srv *Server) refusedByCommittee(c *fsm.Command, a cluster.Answer, known uint64) {
	v := srv.config.Node.View()
	switch {
	case a.Refusal != nil:
		srv.refusedSigned(v, c, a.Refusal)
	case a.Outcome == nil || a.Outcome.Entry <= known:
	case a.Outcome.Refusal != nil:
		srv.refusedSigned(v, c, a.Outcome.Refusal)
	default:
		srv.refusedInList(v, c, a.Outcome)
	}
}

// refusedSigned counts a refused command with valid signatures if a signer had no right to it.
func (srv *Server) refusedSigned(v *fsm.View, c *fsm.Command, refusal *fsm.Refusal) {
	signer := c.KeyIDs[0]
	if id, err := envelope.ParseKeyID(refusal.Field("key")); err == nil && slices.Contains(c.KeyIDs, id) {
		signer = id // one of several
	}
	if key, known := v.Key(signer); known && lacksRight(v, key, c, refusal) {
		srv.countViolation(key, c.Name(), refusal.Code, c.Identity())
	}
}

// lacksRight reports whether a command was refused because its signer has no right to it. These refusals are
// honest mistakes and no violations:
//
//   - More people have to sign, and each signer may.
//   - An oracle or a member of a house votes, but not on this object, because its weight has just changed.
//   - The key has ended, its owner is suspended, or the signature is wrong. The first two go on for a while
//     in every gateway, and the last one can be anybody's.
//   - The meter is unknown. One that belongs to another provider is a violation.
func lacksRight(v *fsm.View, key *fsm.Key, c *fsm.Command, refusal *fsm.Refusal) bool {
	r := rights.Reader{Principal: key.Principal, Role: key.Role}
	switch {
	case refusal.Code == fsm.MeterMismatch:
		return isForeignMeter(v, key.Principal, refusal.Field("meter"))
	case refusal.Code != fsm.Unauthorized || refusal.Field("required") != "":
		return false
	case refusal.Field("reason") == oracle.ReasonNotElectorate:
		market, _ := commandSubject(v, c)
		return !r.ReadsMarket(v, market)
	case refusal.Field("reason") == treasury.ReasonNotMember:
		return !r.ReadsTreasury(v)
	}
	return true
}

func isForeignMeter(v *fsm.View, provider, meter string) bool {
	m, known := v.Oracle().Meter(meter)
	return known && m.Provider != provider
}

// refusedInList counts an accepted command of which some readings were refused because their meter belongs to
// another provider.
func (srv *Server) refusedInList(v *fsm.View, c *fsm.Command, o *fsm.Outcome) {
	b, list := c.Body().(*fsm.SubmitReadings)
	key, known := v.Key(c.KeyIDs[0])
	if !list || !known {
		return
	}
	for _, refused := range o.RefusedReadings() {
		if refused.Code == fsm.MeterMismatch && slices.ContainsFunc(refused.Positions, func(i int) bool {
			return isForeignMeter(v, key.Principal, b.Readings[i].Meter)
		}) {
			srv.countViolation(key, c.Name(), refused.Code, c.Identity())
			return
		}
	}
}

// refusedToRole counts a request that only some roles may make, and returns its refusal. The program makes all other
// reads with every key and leaves out those that are refused, so they do not count.
func (srv *Server) refusedToRole(operation string, r rights.Reader, refusal error) error {
	if key, known := srv.config.Node.View().Key(r.Key); known {
		srv.countViolation(key, operation, fsm.Unauthorized, envelope.Identity{})
	}
	return refusal
}
