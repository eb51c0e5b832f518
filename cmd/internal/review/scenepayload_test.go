package review

import (
	"cmp"
	"crypto/sha256"
	"net/url"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

// unsigned builds the command of a line. A last argument as=NAME names it. From then on <NAME> stands for the command
// itself, and among arguments for its ID.
func (s *stage) unsigned(who, text string) envelope.Envelope {
	s.t.Helper()
	if e, known := s.named[text]; known {
		return e
	}
	text, id, named := strings.Cut(text, " as=")
	for mark, e := range s.named {
		text = strings.ReplaceAll(text, mark, e.Identity().String())
	}
	name, arguments, _ := strings.Cut(text, " ")
	e := s.withHeader(who, name, s.payloadOf(who, name, arguments))
	if named {
		s.ids[id], s.named["<"+id+">"] = e.Identity().String(), e
	}
	return e
}

func (s *stage) withHeader(who, name string, payload any) envelope.Envelope {
	s.commands++
	headers := command.HeadersFor(s.genesis, s.now)
	switch h := reflect.ValueOf(payload).Elem().Field(0).Addr().Interface().(type) {
	case *fsm.ThresholdHeader:
		*h = must(headers.Threshold())
		h.Salt = [16]byte{byte(s.commands), byte(s.commands >> 8)}
	case *fsm.Header:
		lane := "14"
		if b, is := payload.(*fsm.SubmitReading); is {
			lane = command.MeterLane(b.Meter)
		}
		*h = headers.Single(lane, s.commands, new(idOf(who)))
	}
	return command.Unsigned(name, payload)
}

// payloadOf parses the members of a payload, by their names in JSON:
//
//	amount=1200 reference="bank 7"     amounts are in cents
//	until=+2d from=-1h from=2027-03-01 times; a span without a sign is a length
//	deps=[rent roof] key=ann           IDs of commands and keys by their names, and of debts by their references
//	lines=[market=energy; market=ad]   a list of objects; a single object has no semicolon
//
// What is left out has its usual value, and a market keeps its present parameters. The nodes that join are node-d and node-e.
func (s *stage) payloadOf(who, name, arguments string) any {
	s.t.Helper()
	payload, _, known := fsm.NewPayload(name)
	if !known {
		s.t.Fatalf("%s: unknown command", s.line)
	}
	parse := func() {
		p := parser{stage: s, tokens: token.FindAllString(arguments, -1)}
		p.members(reflect.ValueOf(payload).Elem())
	}
	parse()
	if b, is := payload.(*fsm.SetMarket); is {
		b.Market = s.presentMarket(b.Market.Market)
		parse()
	}
	s.complete(who, payload)
	return payload
}

// presentMarket returns the parameters of a market. A new one has those of energy.
func (s *stage) presentMarket(id string) genesis.Market {
	m := must(ReadMarket(s.t.Context(), s.client, words.Describer{}, id))
	if !m.Exists {
		return s.genesis.Markets[0]
	}
	return m.MarketRow.Parameters()
}

// complete fills in what a script need not state.
func (s *stage) complete(who string, payload any) {
	quality := fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}
	switch b := payload.(type) {
	case *fsm.Deposit:
		b.Asset = treasury.Asset
	case *fsm.SubmitReading:
		b.Quality, b.MeasuredAt = cmp.Or(b.Quality, quality), cmp.Or(b.MeasuredAt, s.now.UnixMilli())
	case *fsm.SubmitReadings:
		b.Quality = cmp.Or(b.Quality, quality)
	case *fsm.Attest:
		for i, span := range b.Ranges {
			b.Ranges[i].Hash = s.hashOfReadings(b.Market, span)
		}
	case *fsm.ReplaceNode:
		joins := newcomer("node-d")
		b.Node, b.SealedLogKey = joins.Node, joins.SealedLogKey
	case *fsm.AddNodes:
		b.Nodes = []fsm.Newcomer{newcomer("node-d"), newcomer("node-e")}
	case *fsm.Vote:
		d := must(client.Read(s.t.Context(), s.client, api.GetDisbursement.Of(fsm.Identity(b.Disbursement).String()), nil))
		b.Content, b.Verdict = must(envelope.ParseIdentity(d.Content)), cmp.Or(b.Verdict, fsm.VerdictApprove)
	case *fsm.RegisterPrincipal:
		b.PublicKey = cmp.Or(b.PublicKey, s.keyNamed(b.Principal))
		b.Proof, s.roles[b.Principal] = s.proofOf(b.Principal, b.Role, b.PublicKey), b.Role
	case *fsm.RegisterKey:
		b.Proof = s.proofOf(b.Principal, s.roles[b.Principal], b.PublicKey)
	case *fsm.RotateKey:
		owner := must(client.ReadAll(s.t.Context(), s.client, api.GetKeys, url.Values{"key": {idOf(who).String()}}))[0]
		b.Proof = s.proofOf(owner.Principal, owner.Role, b.PublicKey)
	}
}

// hashOfReadings returns the hash with which a vote names a range of open readings.
func (s *stage) hashOfReadings(market string, span fsm.AttestedRange) [32]byte {
	open, _ := client.ReadAll(s.t.Context(), s.client, api.GetReadings, url.Values{"market": {market}}) // an unknown market has none
	var ids []byte
	for _, one := range open {
		if n := uint64(one.Number); span.From <= n && n <= span.To {
			id := must(envelope.ParseIdentity(one.Identity))
			ids = append(ids, id[:]...)
		}
	}
	return sha256.Sum256(ids)
}

// keyNamed returns a public key, and remembers its name.
func (s *stage) keyNamed(name string) [32]byte {
	s.ids[name] = idOf(name).String()
	return publicOf(name)
}

func (s *stage) proofOf(principal, role string, key [32]byte) [64]byte {
	for name := range s.ids {
		if publicOf(name) == key {
			return genesis.Possession{Cluster: s.genesis.Cluster, Principal: principal, Role: role, Key: key}.Prove(keyOf(name))
		}
	}
	return [64]byte{}
}

var token = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[\[\];=]|[^\s\[\];="]+`)

type parser struct {
	*stage
	tokens []string
}

func (p *parser) next() string {
	if len(p.tokens) == 0 {
		p.t.Fatalf("%s: the line ends too early", p.line)
	}
	first := p.tokens[0]
	p.tokens = p.tokens[1:]
	return first
}

// skips takes the next token if it is a certain one.
func (p *parser) skips(text string) bool {
	is := len(p.tokens) > 0 && p.tokens[0] == text
	if is {
		p.next()
	}
	return is
}

func (p *parser) members(object reflect.Value) {
	for len(p.tokens) > 1 && p.tokens[1] == "=" {
		name := p.next()
		p.next()
		member, found := memberOf(object, name)
		if !found {
			p.t.Fatalf("%s: %s has no member %s", p.line, object.Type(), name)
		}
		p.value(name, member)
	}
}

func memberOf(object reflect.Value, name string) (reflect.Value, bool) {
	for field, value := range object.Fields() {
		if field.Anonymous {
			if inner, found := memberOf(value, name); found {
				return inner, true
			}
		}
		if tag, _, _ := strings.Cut(field.Tag.Get("json"), ","); tag == name {
			return value, true
		}
	}
	return reflect.Value{}, false
}

func (p *parser) value(name string, v reflect.Value) {
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	switch {
	case v.Kind() == reflect.Slice && p.skips("["):
		v.SetLen(0)
		for !p.skips("]") {
			element := reflect.New(v.Type().Elem()).Elem()
			if element.Kind() == reflect.Struct {
				p.members(element)
				p.skips(";")
			} else {
				p.value(name, element)
			}
			v.Set(reflect.Append(v, element))
		}
	case p.skips("["):
		p.members(v)
		p.skips("]")
	default:
		v.Set(reflect.ValueOf(p.scalar(name, v.Type())).Convert(v.Type()))
	}
}

func (p *parser) scalar(name string, kind reflect.Type) any {
	text := p.next()
	if unquoted, err := strconv.Unquote(text); err == nil {
		text = unquoted
	}
	switch {
	case kind == reflect.TypeFor[fsm.Amount]():
		return fsm.Amount{Lo: p.number(text)}
	case kind.Kind() == reflect.String:
		return text
	case kind.Kind() == reflect.Bool:
		return text == "true"
	case kind.Kind() == reflect.Int64:
		return p.milliseconds(text)
	case kind.Kind() != reflect.Array:
		return p.number(text)
	case name == "public_key":
		return p.keyNamed(text)
	case kind.Len() == len(envelope.KeyID{}):
		return idOf(text)
	case p.ids[text] == "" && !p.namesDebt(text):
		return publicOf(text) // the ID of nothing
	}
	return must(envelope.ParseIdentity(p.ids[text]))
}

// namesDebt reports whether money is owed under a reference, and then makes that the name of the debt's ID.
func (s *stage) namesDebt(reference string) bool {
	owed, _ := client.ReadAll(s.t.Context(), s.client, api.GetOwedPayouts, nil) // a scene may have this read refused
	for _, w := range owed {
		if w.Reference == reference {
			s.ids[reference] = w.ID
		}
	}
	return s.ids[reference] != ""
}

func (s *stage) number(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		s.t.Fatalf("%s: %v", s.line, err)
	}
	return n
}

func (s *stage) span(text string) time.Duration {
	d, err := words.ParseDuration(text)
	if err != nil {
		s.t.Fatalf("%s: %v", s.line, err)
	}
	return d
}

// milliseconds parses a time or a length.
func (s *stage) milliseconds(text string) int64 {
	if day, err := time.Parse(time.DateOnly, text); err == nil {
		return day.UnixMilli()
	}
	switch text[0] {
	case '+':
		return s.now.Add(s.span(text[1:])).UnixMilli()
	case '-':
		return s.now.Add(-s.span(text[1:])).UnixMilli()
	}
	return s.span(text).Milliseconds()
}
