package fsm

import (
	"bytes"
	"slices"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"
)

func TestDeprecatedTick(t *testing.T) {
	r := world(t)
	r.now += int64(r.genesis.BlockMs)
	e := &Entry{Number: r.m.Number() + 1, At: r.now}
	for _, i := range r.clockSeats {
		st := Statement{Node: uint8(i), At: r.now}
		message := StatementMessage(r.genesis.Cluster, r.m.View().Era(), r.m.state.clock.tick+1, st.At)
		if !bytes.Contains(message, []byte(StatementPayloadType)) {
			t.Fatalf("the message is %s", message)
		}
		copy(st.Sig[:], ed25519.Sign(r.node[i], message))
		e.Statements = append(e.Statements, st)
	}
	raw := e.Encode()
	decoded, err := DecodeEntry(raw)
	if err != nil || !slices.Equal(decoded.Statements, e.Statements) || !slices.Equal(decoded.ClockStatements, e.Statements) {
		t.Fatalf("decoded: %+v, %v", decoded, err)
	}
	twin := r.twin()
	result := r.m.Apply(raw, e)
	twin.Apply(raw, decoded)
	if result.Refused || r.m.View().Median() != r.now || twin.View().Digest() != r.m.View().Digest() {
		t.Errorf("the tick gives %+v", result)
	}

	// Either field of a decoded entry can be replaced.
	viaOld, viaNew := *decoded, *decoded
	viaOld.Statements, viaNew.ClockStatements = nil, nil
	if want := (&Entry{Number: e.Number, At: e.At}).Encode(); !bytes.Equal(viaOld.Encode(), want) || !bytes.Equal(viaNew.Encode(), want) {
		t.Error("an entry keeps the statements that were removed")
	}
}

func TestDeprecatedReplay(t *testing.T) {
	r := world(t)
	twin := r.twin()
	refused := r.m.Apply([]byte("no entry"), nil)
	again, err := twin.ReplayRefused(refused.Leaves[0])
	if err != nil || again.Hashes[0] != refused.Hashes[0] || !again.Dirty || !twin.View().Dirty() || slices.Contains(twin.View().Alarms(), AlarmEntry) {
		t.Errorf("replayed: %+v, %v", again, err)
	}
	if _, err := twin.ReplayRefused([]byte{LeafEra}); err == nil {
		t.Error("the leaf of an era passes for a refused entry")
	}
}

func TestDeprecatedCommandMethods(t *testing.T) {
	single, threshold := &Command{body: &Pause{}}, &Command{body: &Unpause{}}
	if single.Single() == nil || single.Threshold() != nil || threshold.Single() != nil || threshold.Threshold() == nil {
		t.Error("a command has the wrong header")
	}
	if malformed := (&Command{refused: &Refusal{}}); malformed.Refused() == nil || single.Refused() != nil {
		t.Error("Refused differs from Malformed")
	}
	if !slices.ContainsFunc(CommandForms(), func(f CommandForm) bool { return f.Name == "deposit" && f.Threshold }) ||
		!slices.ContainsFunc(ReceiptForms(), func(f ReceiptForm) bool { return f.Kind == KindSettlement }) {
		t.Error("the forms lack deposit or settlement")
	}
}
