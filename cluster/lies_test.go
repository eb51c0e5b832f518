package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tallyvault/tallyvault/cluster/cosign"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// All replicas refuse alike the commands that a leader forges, alters, replays,
// duplicates or takes from another cluster. Balances match the honest commands, and the
// next leader continues.
func TestLiesInCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		first := c.deposit("first")
		c.must(0, first)
		l := c.makeLiar()
		elsewhere, later := c.threshold(), c.threshold()
		elsewhere.Cluster[0] ^= 1
		later.Era = "1-" + later.Era[2:]
		body := fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1_000}, Reference: "elsewhere"}
		foreign, another := body, body
		foreign.ThresholdHeader, another.ThresholdHeader = elsewhere, later
		named := fsm.SubmitReading{Header: c.single("sunny", "0"), Market: "energy", Meter: "m-1", Register: 1, MeasuredAt: 1}
		alice := publicOf(c.people["alice"])
		id := [16]byte(envelope.KeyIDOf(alice[:]))
		named.Signer = &id
		twice := c.deposit("twice")
		lies := []struct {
			name    string
			command *fsm.Command
			want    fsm.Code // "" if accepted
		}{
			{"a forged signature", alterCommand(t, c.deposit("forged"), func(e *envelope.Envelope) { e.Signatures[1].Sig[5] ^= 1 }), fsm.SignatureInvalid},
			{"another's key id", alterCommand(t, c.deposit("key"), func(e *envelope.Envelope) { e.Signatures[0].KeyID = e.Signatures[1].KeyID }), fsm.SignatureInvalid},
			{"an unregistered key", alterCommand(t, c.deposit("nobody"), func(e *envelope.Envelope) { e.Signatures[0].KeyID[0] ^= 1 }), fsm.UnknownKey},
			{"one signature instead of two", alterCommand(t, c.deposit("alone"), func(e *envelope.Envelope) { e.Signatures = e.Signatures[:1] }), fsm.Unauthorized},
			{"one signer twice", alterCommand(t, c.deposit("one"), func(e *envelope.Envelope) { e.Signatures[1] = e.Signatures[0] }), fsm.Unauthorized},
			{"another amount", alterCommand(t, c.deposit("amount"), func(e *envelope.Envelope) {
				e.Payload = bytes.Replace(e.Payload, []byte(`"1000"`), []byte(`"9000"`), 1)
			}), fsm.SignatureInvalid},
			{"a signer that it is not", c.command(named, "submit_reading", "sunny"), fsm.SignatureInvalid},
			{"another cluster", c.command(foreign, "deposit", "alice", "bob"), fsm.WrongCluster},
			{"another era", c.command(another, "deposit", "alice", "bob"), fsm.WrongEra},
			{"a replay", reparse(t, first), fsm.NonceReplay},
			{"once", twice, ""},
			{"and twice", reparse(t, twice), fsm.NonceReplay},
		}
		var entry []*fsm.Command
		for _, lie := range lies {
			entry = append(entry, lie.command)
		}
		before := l.View().Commands()
		for range 2 { // the second time all of it is a repetition
			if result := l.logCommands(entry...); result.Refused {
				t.Fatal("the entry as a whole is refused")
			}
			for i, cmd := range entry {
				entry[i] = reparse(t, cmd)
			}
		}
		l.awaitHonest()
		for _, m := range l.honest() {
			for i, lie := range lies {
				for round, want := range []fsm.Code{lie.want, lie.want} {
					if want == "" && round == 1 {
						want = fsm.NonceReplay
					}
					o := m.outcomeAt(t, before+uint64(round*len(lies)+i))
					var got fsm.Code
					if o.Refusal != nil {
						got = o.Refusal.Code
					}
					if got != want {
						t.Errorf("%s, %s, time %d: %v, want %v", m.Name(), lie.name, round+1, o.Refusal, want)
					}
				}
			}
			if err := m.View().Conserved(); err != nil || len(m.View().Alarms()) > 0 {
				t.Errorf("%s: %v, alarms %v", m.Name(), err, m.View().Alarms())
			}
		}
		l.resign()
		answers := c.must(c.leader(), c.deposit("honest again"))
		c.awaitFinal(c.other(l.index), answers[0].Outcome.Leaf+1)
		c.awaitAgreement()
		for i := range c.members {
			if got := c.balance(i); got != 3_000 {
				t.Errorf("node %d: balance %d, want 3000", i, got)
			}
		}
	})
}

// If a leader reorders commands, all replicas apply the same order. Balances do not
// depend on it. On a lane, a command that comes too late is refused, and its sender gets
// the refusal.
func TestReorderedCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		reading := c.registerMeter()
		l := c.makeLiar()
		r1, r2, r3 := reading(0), reading(0), reading(0)
		d1, d2 := c.deposit("one"), c.deposit("two")
		entry := []*fsm.Command{r3, d2, r1, d1, r2}
		wants := []fsm.Code{"", "", fsm.NonceReplay, "", fsm.NonceReplay}
		before := l.View().Commands()
		if result := l.logCommands(entry...); result.Refused {
			t.Fatal("the entry as a whole is refused")
		}
		l.awaitHonest()
		for _, m := range l.honest() {
			for i, want := range wants {
				o := m.outcomeAt(t, before+uint64(i))
				var got fsm.Code
				if o.Refusal != nil {
					got = o.Refusal.Code
				}
				if got != want || o.ID != entry[i].Identity() {
					t.Errorf("%s, command %d: %v, want %q", m.Name(), i, o.Refusal, want)
				}
			}
			if err := m.View().Conserved(); err != nil || len(m.View().Alarms()) > 0 {
				t.Errorf("%s: %v, alarms %v", m.Name(), err, m.View().Alarms())
			}
		}
		l.resign()
		c.must(c.leader(), reading(0))
		c.awaitAgreement()
		for i := range c.members {
			if got := c.balance(i); got != 3_000 {
				t.Errorf("node %d: balance %d, want 3000", i, got)
			}
		}
	})
}

// An entry that no honest program proposes changes only the journal. All nodes keep it with
// the name of its leader. The cluster goes on, and what follows becomes final.
func TestLiesInEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, func(x *Config) { x.liarFor = 1 }).startAll()
		answers := c.must(0, c.deposit("before"))
		for i := range c.members {
			c.awaitFinal(i, answers[0].Outcome.Leaf+1)
		}
		l := c.makeLiar()
		v := l.View()
		next := func(e fsm.Entry) []byte {
			e.Number = v.Number() + 1
			return e.Encode()
		}
		forged := c.tick(v, false)
		forged.ClockStatements[0].At++
		forged.Number = v.Number() + 1
		alone := c.tick(v, false)
		alone.ClockStatements = alone.ClockStatements[:1]
		cosigned := &fsm.Cosigned{Cut: v.Cut().Number, Signatures: []fsm.Cosignature{{Node: 0}, {Node: 1}}}
		for name, raw := range map[string][]byte{
			"rubbish":                   []byte("rubbish"),
			"a number that was":         (&fsm.Entry{Number: v.Number(), At: v.Now()}).Encode(),
			"a number to come":          (&fsm.Entry{Number: v.Number() + 2, At: v.Now()}).Encode(),
			"a clock before all time":   next(fsm.Entry{At: -1}),
			"a forged statement":        forged.Encode(),
			"statements of a minority":  alone.Encode(),
			"forged cosignatures":       next(fsm.Entry{At: v.Now(), Cut: true, Cosigned: cosigned}),
			"something behind its end":  append(next(fsm.Entry{At: v.Now()}), 0),
			"more commands than it has": append(next(fsm.Entry{At: v.Now()})[:len(next(fsm.Entry{At: v.Now()}))-2], 255, 255),
		} {
			size := l.View().TreeSize()
			if result := l.logRaw(raw); !result.Refused || l.View().TreeSize() != size+1 || l.View().Number() != v.Number() {
				t.Errorf("%s: refused %v, %d leaves more", name, result.Refused, l.View().TreeSize()-size)
			}
		}
		l.awaitHonest()
		for _, m := range l.honest() {
			if m.View().Root() != l.View().Root() || len(m.View().Alarms()) > 0 {
				t.Errorf("%s: alarms %v", m.Name(), m.View().Alarms())
			}
			refused := m.RefusedEntries()
			if len(refused) != 9 || slices.ContainsFunc(refused, func(e RefusedEntry) bool { return e.Leader != l.Name() || e.Reason == "unknown" }) {
				t.Errorf("%s keeps %+v", m.Name(), refused)
			}
		}
		l.resign()
		answers = c.must(0, c.deposit("after"))
		for i := range c.members {
			c.awaitFinal(i, answers[0].Outcome.Leaf+1)
			if got := c.balance(i); got != 2_000 {
				t.Errorf("node %d: balance %d", i, got)
			}
		}
		// The evidence outlives a restart. It is gone when an operator moves the files away.
		i := (l.index + 1) % len(c.members)
		c.kill(i)
		c.start(i)
		c.awaitReady(i)
		if kept := c.members[i].RefusedEntries(); len(kept) != 9 || kept[0].Leader != l.Name() {
			t.Errorf("after a restart: %+v", kept)
		}
		if err := os.RemoveAll(filepath.Join(c.nodeDir(i), "refused")); err != nil {
			t.Fatal(err)
		}
		if kept := c.members[i].RefusedEntries(); len(kept) != 0 {
			t.Errorf("after the files were moved away: %+v", kept)
		}
	})
}

// A leader that logs an entry which no honest program writes is not followed any more.
func TestLiarLosesItsSeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.must(0, c.deposit("before"))
		l := c.makeLiar()
		l.logRaw([]byte("rubbish"))
		c.eventually("another node leads", func() error {
			for _, m := range l.honest() {
				if leader := m.leader(); leader == "" || leader == l.Name() {
					return fmt.Errorf("%s follows %q", m.Name(), leader)
				}
			}
			return nil
		})
		l.draining.Store(false)
		c.must(l.index, c.deposit("after"))
		c.awaitAgreement()
	})
}

// A leader signs two roots for one size. The node that receives the false one keeps
// evidence that convinces anybody who has the policy, and stays in service.
func TestTwoRootsForOneSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		size := c.must(0, c.deposits("two", 3)...)[2].Outcome.Leaf
		c.awaitFinal(2, size+1)
		other := proof.Checkpoint{Origin: c.genesis.Origin(), Size: size}
		other.Root[0] = 1
		if err := c.members[0].calls.pushCheckpoint(t.Context(), c.genesis.Nodes[2].Name, c.note(other, 0)); err == nil {
			t.Error("a note by one node is taken")
		}
		victim := c.members[2]
		if err := victim.Ready(); err != nil || !slices.Contains(victim.alarms.list(), AlarmEvidence) {
			t.Errorf("alarms %v, %v", victim.alarms.list(), err)
		}
		files, err := filepath.Glob(filepath.Join(c.nodeDir(2), "evidence", "node-a-*.json"))
		if err != nil || len(files) != 1 {
			t.Fatalf("evidence %v, %v", files, err)
		}
		data, err := os.ReadFile(files[0])
		if err != nil {
			t.Fatal(err)
		}
		e, err := cosign.ParseEvidence(data)
		if err != nil {
			t.Fatal(err)
		}
		if proven, err := e.Verify(func(uint64) proof.Policy { return c.genesis.Policy() }); err != nil || proven.Node != "node-a" || proven.Size != size {
			t.Errorf("proven %+v, %v", proven, err)
		}
		// The alarm is still raised after a restart, because an operator must look at it.
		c.stop(2)
		if c.start(2); !slices.Contains(c.members[2].alarms.list(), AlarmEvidence) {
			t.Error("the alarm is forgotten")
		}
	})
}

// A node withholds an outcome that the leader invented if it has applied the entry, and
// detects it later otherwise.
func TestFalseAnswersAreNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		leader := c.leader()
		f := c.members[c.other(leader)]
		name := c.members[leader].Name()
		command := c.deposit("true")
		truth := c.must(leader, command)[0].Outcome
		c.eventually("the follower has applied it", func() error {
			if f.View().Number() < truth.Entry {
				return errors.New("not yet")
			}
			return nil
		})
		if a := f.checkAnswer(t.Context(), name, command, Answer{ID: truth.ID, Outcome: truth}); a.Outcome != truth || len(f.alarms.list()) > 0 {
			t.Fatalf("the truth is doubted: %+v", a)
		}
		for what, lie := range map[string]func(*fsm.Outcome){
			"a refusal":       func(o *fsm.Outcome) { o.Refusal = &fsm.Refusal{Code: fsm.Paused} },
			"another effect":  func(o *fsm.Outcome) { o.Result = []fsm.Field{{Name: "amount", Value: "9"}} },
			"another place":   func(o *fsm.Outcome) { o.Leaf++ },
			"another command": func(o *fsm.Outcome) { o.ID[0]++ },
			"no such outcome": func(o *fsm.Outcome) { o.Ordinal += 1 << 40 },
		} {
			o := *truth
			lie(&o)
			if a := f.checkAnswer(t.Context(), name, command, Answer{ID: o.ID, Outcome: &o}); a.Outcome != nil || a.Err == nil || !slices.Contains(f.alarms.list(), AlarmAnswer) {
				t.Errorf("%s: %+v, alarms %v", what, a, f.alarms.list())
			}
			f.alarms.clear(AlarmAnswer)
		}
		// An outcome of an entry that this node has not applied yet is passed on, and
		// compared once it is applied.
		for i, honest := range []bool{true, false} {
			cmd := c.deposits("ahead", 2)[i]
			f.forwards.add([]*fsm.Command{cmd}, f.termOf(name), f.config.Clock())
			claim := fsm.Outcome{ID: cmd.Identity(), Entry: 1 << 40}
			if a := f.checkAnswer(t.Context(), name, cmd, Answer{ID: claim.ID, Outcome: &claim}); a.Outcome == nil {
				t.Fatalf("an outcome to come is not passed on: %v", a.Err)
			}
			if honest {
				f.forwards.remove(claim.ID)
			}
			entry := c.must(leader, cmd)[0].Outcome.Entry
			c.eventually("the follower has compared it", func() error {
				if f.View().Number() < entry || slices.Contains(f.alarms.list(), AlarmAnswer) == honest {
					return errors.New("not yet")
				}
				return nil
			})
		}
		c.awaitAgreement()
	})
}

// A node refuses a read index of the leader that is below a committed entry.
func TestFalseReadIndexIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.must(0, c.deposits("read", 3)...)
		leader := c.leader()
		m, f := c.members[leader], c.members[c.other(leader)]
		c.awaitAgreement()
		if _, err := f.readIndex(t.Context(), true); err != nil {
			t.Fatal(err)
		}
		// The node's own leadership continues beside the one that answers.
		mask := m.newLeadership(t.Context(), m.consensus.current.Load())
		mask.proposed.Store(1)
		mask.accepting.Store(true)
		own := m.leadership.Swap(mask)
		defer m.leadership.Store(own)
		if entry, err := f.readIndex(t.Context(), true); err == nil || !slices.Contains(f.alarms.list(), AlarmAnswer) {
			t.Errorf("entry %d, %v, alarms %v", entry, err, f.alarms.list())
		}
	})
}
