package fsm

import (
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// world starts a script with three nodes, three admins with a threshold of two, three
// oracles of equal weight, the providers sunny and windy, and the payers city and
// village. The first tick is over. The arguments change the market row and the treasury, and activate rules.
func (s *script) world(c *call) {
	s.saved, s.owner = map[string]*Command{}, map[string]string{}
	s.ids, s.contents = map[string][32]byte{}, map[[32]byte][32]byte{}
	s.r = newRig(s.t, func(g *genesis.Genesis) {
		m := &g.Markets[0]
		m.Stage = c.text("stage", m.Stage)
		m.ExpiryBlocks = c.number("expiry", m.ExpiryBlocks)
		m.DisputeWindowBlocks = c.number("dispute", m.DisputeWindowBlocks)
		g.EpochBlocks = c.number("epoch", 1_000)
		if c.has("timelock") {
			rules := g.TreasuryRules()
			rules.GraceEpochs = c.number("grace", rules.GraceEpochs)
			rules.EpochCap, rules.FourEyesAbove = amount(c.number("cap", 0)), amount(c.number("four-eyes", 0))
			rules.Brackets[0].TimelockEpochs = c.number("timelock", 1)
			rules.Brackets[0].VoteWindowEpochs = 1
			g.Treasury = &rules
		}
	})
	s.r.tick()
	s.r.activate(uint32(c.number("rules", 1)))
}

// command returns a signed command, or nil if the verb is not one.
func (s *script) command(c *call) *Command {
	by := c.text("by", "")
	save := c.text("save", "")
	command := s.singleCommand(c, by)
	if command == nil {
		command = s.thresholdCommand(c, by)
	}
	if command == nil && by != "" {
		c.args["by"] = by
	}
	if save != "" {
		s.saved[save] = command
		if command.ThresholdHeader() != nil {
			s.ids[save] = command.Identity()
		}
	}
	return command
}

func orElse(s, fallback string) string {
	if s == "" {
		return fallback
	}
	return s
}

func (s *script) singleCommand(c *call, by string) *Command {
	r := s.r
	switch c.verb {
	case "submit":
		return s.reading(c, by)
	case "submit-many":
		return s.manyReadings(c, by)
	case "attest":
		from := c.number("from", 1)
		b := r.attestation(from, c.number("to", from), s.numbers(c, "reject")...)
		for _, v := range c.list("value", "") {
			number, register, _ := strings.Cut(v, ":")
			b.Values = append(b.Values, ObservedValue{s.parse(number), s.parse(register)})
		}
		for _, x := range c.list("exclude", "") {
			number, total, _ := strings.Cut(x, ":")
			b.Exclusions = append(b.Exclusions, Exclusion{s.parse(number), s.parse(total), c.text("reason", "step")})
		}
		return r.sign(by, b)
	case "settle":
		b := &Settle{Meter: c.text("meter", "")}
		if c.has("ago") {
			b.MeasuredAt = r.now - c.millis("ago", 0)
		}
		return r.sign(by, b)
	case "dispute":
		b := &Dispute{Market: "energy", Reason: c.text("reason", "false_reading"), Note: c.text("note", "")}
		for _, row := range c.list("owed", "") { // settlement:units
			settlement, owed, _ := strings.Cut(row, ":")
			b.Disputes = append(b.Disputes, DisputedSettlement{s.parse(settlement), s.parse(owed)})
		}
		return r.sign(by, b)
	case "agree":
		return r.sign(by, &Agree{Market: "energy", Disputes: s.numbers(c, "to")})
	case "rotate":
		name := c.text("new", "")
		r.people[name], r.roles[name] = testKey(name), r.roles[by]
		return r.sign(by, r.rotation(c.text("of", by), testKey(name), c.number("overlap", 0)))
	case "revoke":
		return r.sign(by, &RevokeKey{Key: keyIDFor(r.people[c.text("key", "")])})
	case "resend":
		return s.saved[c.text("name", "")]
	case "forge":
		e := s.saved[c.text("name", "")].Envelope()
		e.Signatures[0].Sig[40] ^= 1
		forged, _ := FromEnvelope(e)
		return forged
	}
	return s.treasurySingle(c, by)
}

func (s *script) reading(c *call, by string) *Command {
	r := s.r
	meter := c.text("meter", "")
	b := r.reading(meter, c.number("register", 0), r.now-c.millis("ago", 0))
	b.IssuedAt = r.now + c.millis("clock", 0)
	b.ExpiresAt = b.IssuedAt + c.millis("life", time.Hour)
	b.Lane, b.Nonce = c.text("lane", ""), c.number("nonce", 0)
	if old := c.number("supersedes", 0); old > 0 {
		id, _ := r.m.state.oracle.Identity("energy", old)
		b.Supersedes = (*[32]byte)(&id)
	}
	if by == "" {
		by = orElse(s.owner[meter], "sunny")
	}
	return r.sign(by, b)
}

// manyReadings reads rows like m-1:1500:2h, with the number of a superseded reading as an
// optional fourth part.
func (s *script) manyReadings(c *call, by string) *Command {
	b := &SubmitReadings{Market: c.text("market", "energy"), Quality: Quality{"ntp", "ok"}}
	for _, row := range c.list("readings", "") {
		parts := strings.Split(row, ":")
		ago, err := time.ParseDuration(parts[2])
		if err != nil {
			s.t.Fatal(err)
		}
		r := ReadingRow{Meter: parts[0], Register: s.parse(parts[1]), MeasuredAt: s.r.now - ago.Milliseconds()}
		if len(parts) > 3 {
			id, _ := s.r.m.state.oracle.Identity("energy", s.parse(parts[3]))
			r.Supersedes = (*[32]byte)(&id)
		}
		b.Readings = append(b.Readings, r)
	}
	b.IssuedAt = s.r.now + c.millis("clock", 0)
	b.ExpiresAt = b.IssuedAt + time.Hour.Milliseconds()
	b.Lane, b.Nonce = c.text("lane", ""), c.number("nonce", 0)
	return s.r.sign(orElse(by, "sunny"), b)
}

func (s *script) thresholdCommand(c *call, by string) *Command {
	var body any
	switch c.verb {
	case "register-meter":
		row := MeterRow{
			Meter: c.text("id", ""), Provider: c.text("provider", ""), Payer: c.text("payer", ""),
			Capacity: c.number("capacity", 10_000), IntervalMs: c.millis("interval", time.Second), Decimals: uint8(c.number("decimals", 3)),
			CountsFrom: int64(c.number("counts-from", 1)),
		}
		s.owner[row.Meter] = row.Provider
		body = &RegisterMeters{Market: c.text("market", "energy"), Meters: []MeterRow{row}}
	case "register":
		body = s.r.registration(c.text("name", ""), c.text("role", ""))
	case "register-key":
		name, key := c.text("name", ""), c.text("new", "")
		s.r.people[key], s.r.roles[key] = testKey(key), s.r.roles[name]
		b := s.r.keyRegistration(name, testKey(key), c.list("scopes", "")...)
		if old := c.text("replaces", ""); old != "" {
			id := keyIDFor(s.r.people[old])
			b.Replaces = (*[16]byte)(&id)
		}
		body = b
	case "revoke-principal-key":
		body = &RevokePrincipalKey{Key: keyIDFor(s.r.people[c.text("key", "")])}
	case "rebase":
		body = &RebaseMeter{
			Meter: c.text("meter", ""), Register: c.number("register", 0), MeasuredAt: s.r.now - c.millis("ago", 0), Reason: c.text("reason", "swap"),
		}
	case "weight":
		body = &SetOracleWeight{OracleWeight: genesis.OracleWeight{
			Market: "energy", Oracle: c.text("oracle", ""), Weight: c.number("weight", 0),
		}}
	case "set-market":
		row := s.r.genesis.Markets[0]
		row.Market, row.UnitPrice = c.text("market", row.Market), c.number("price", row.UnitPrice)
		row.FeeBps, row.Stage = uint32(c.number("fee", uint64(row.FeeBps))), c.text("stage", row.Stage)
		if batch := c.number("batch", 0); batch > 0 {
			row.Mode, row.BatchIntervalBlocks = "batch", batch
		}
		body = &SetMarket{Market: row, ActivationEpoch: c.number("epoch", 0)}
	case "resolve":
		b := &Resolve{Market: "energy", Note: c.text("note", "")}
		for _, row := range c.list("upheld", "") { // dispute:units
			dispute, upheld, _ := strings.Cut(row, ":")
			b.Resolutions = append(b.Resolutions, Resolution{s.parse(dispute), s.parse(upheld), c.text("reason", "")})
		}
		body = b
	case "rollback-market":
		body = &RollbackMarket{Market: "energy", ActivationEpoch: c.number("epoch", 0)}
	case "suspend", "readmit":
		body = &SetProvider{Provider: c.text("provider", "sunny"), Active: c.verb == "readmit", Reason: c.text("reason", "")}
	case "replace-node":
		n := newNode(c.text("new", ""), int(c.number("place", 9)))
		b := s.r.replacement(c.text("old", ""), n)
		b.SealedLogKey.Node = c.text("sealed-for", n.Name)
		if c.has("unsigned") {
			c.text("unsigned", "")
			b.Node.CosignerSignature[7] ^= 1
		}
		body = b
	case "add-nodes":
		b, apart := &AddNodes{Faulty: scriptFaulty(c)}, int(c.number("apart", 1))
		for i, name := range strings.Split(c.text("new", ""), ",") {
			place := 10 + len(s.r.m.state.members) + i*apart
			b.Nodes = append(b.Nodes, s.r.replacement("", newNode(name, place)).Newcomers()...)
		}
		body = b
	case "remove-nodes":
		body = &RemoveNodes{Nodes: strings.Split(c.text("old", ""), ","), Faulty: scriptFaulty(c)}
	case "cancel-replacement":
		body = &CancelReplacement{Node: c.text("node", "")}
	case "set-asset":
		body = &SetAsset{Asset: genesis.Asset{Name: c.text("name", "Euro"), Symbol: c.text("symbol", "EUR"), Decimals: uint8(c.number("decimals", 2))}}
	case "set-display-name":
		body = &SetDisplayName{Kind: c.text("kind", NamedPrincipal), ID: c.text("id", ""), DisplayName: c.text("name", "")}
	case "raise-rules":
		body = &RaiseRules{Rules: uint32(c.number("to", 2)), Release: c.text("release", "v1.1.0"), FromHeight: c.number("from", 0)}
	case "deposit":
		body = &Deposit{
			Account: c.text("account", ""), Asset: c.text("asset", "BLOCK"), Amount: amount(c.number("amount", 0)), Reference: c.text("ref", ""),
		}
	default:
		if body = s.treasuryThreshold(c); body == nil {
			return nil
		}
	}
	return s.r.thresholdBy(body, strings.Split(orElse(by, "alice,bob"), ",")...)
}

func (s *script) numbers(c *call, name string) (out []uint64) {
	for _, text := range c.list(name, "") {
		out = append(out, s.parse(text))
	}
	return out
}

func (s *script) parse(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

// do performs the verbs that are no signed commands: they pass time, send other kinds
// of entries, or show state.
func (s *script) do(c *call) {
	r := s.r
	switch c.verb {
	case "pass": // one tick for each block
		for range c.number("blocks", 1) {
			r.now += int64(r.genesis.BlockMs)
			s.entry(&Entry{ClockStatements: r.clockStatements(), Cut: c.has("cut"), Cosigned: r.cosigned()})
		}
		c.text("cut", "")
	case "skip": // like pass, but it prints only entries with receipts
		for range c.number("blocks", 1) {
			r.now += int64(r.genesis.BlockMs)
			printed := s.out.String()
			if s.entry(&Entry{ClockStatements: r.clockStatements()}); len(r.last.Receipts) == 0 {
				s.out.Reset()
				s.out.WriteString(printed)
			}
		}
	case "recover":
		s.recover(c)
	case "wait": // time passes without an entry
		r.now += c.millis("for", 0)
	case "tick": // clocks are those of the nodes, leader is that of the leader
		e := &Entry{At: r.now + c.millis("leader", 0), Cut: c.has("cut"), Cosigned: r.cosigned()}
		c.text("cut", "")
		var times []int64
		for _, ahead := range c.list("clocks", "0s,0s") {
			d, err := time.ParseDuration(ahead)
			if err != nil {
				s.t.Fatal(err)
			}
			times = append(times, r.now+d.Milliseconds())
		}
		e.ClockStatements = r.clockStatementsAt(times...)
		s.entry(e)
	case "cosign": // choose the nodes whose cosignatures the leader collects
		r.cosignerSeats = s.seats(c)
	case "state": // choose the nodes whose clocks the leader collects
		r.clockSeats = s.seats(c)
		for i, known := range s.numbers(c, "know") { // the newest rules of their programs
			r.know[r.clockSeats[i]] = uint32(known)
		}
	case "entry": // an entry with nothing but the leader's clock
		e := &Entry{At: r.now + c.millis("leader", 0), Number: c.number("number", 0)}
		if c.has("cosigned") {
			c.text("cosigned", "")
			e.Cosigned = r.cosigned()
		}
		s.entry(e)
	case "rubbish":
		s.result(r.m.Apply([]byte("rubbish"), nil))
	case "alarm":
		r.m.state.raiseAlarm(AlarmConservation)
	case "show":
		s.show(c)
	default:
		s.t.Fatalf("no verb %s", c.verb)
	}
}

// seats returns the seats of the named members.
func (s *script) seats(c *call) (seats []int) {
	for _, name := range c.list("by", "") {
		m, known := s.r.m.state.memberNamed(name)
		if !known {
			s.t.Fatalf("no member %s", name)
		}
		seats = append(seats, int(m.Seat))
	}
	return seats
}

// entry applies an entry and prints its effects. A node must be able to restart after it.
func (s *script) entry(e *Entry) {
	s.result(s.r.apply(e))
	if v := s.r.m.View(); restore(s.t, s.r, v).View().Digest() != v.Digest() {
		s.t.Errorf("the state after entry %d is another one after a restart", v.Number())
	}
}

// scriptFaulty returns the argument faulty, or nil.
func scriptFaulty(c *call) *uint32 {
	if !c.has("faulty") {
		return nil
	}
	return new(uint32(c.number("faulty", 0)))
}
