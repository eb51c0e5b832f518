package transport

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// eventFilter selects the events of a stream. An empty field matches everything.
type eventFilter struct {
	kinds                   []string
	market, meter, provider string
}

// publicKinds are the kinds of events that contain no records of anybody.
var publicKinds = []string{fsm.KindPolicy, fsm.KindRules, fsm.KindCut, api.EventCheckpoint, api.EventEnd}

func parseEventFilter(params map[string]string) (eventFilter, error) {
	f := eventFilter{market: params["market"], meter: params["meter"], provider: params["provider"]}
	for name, value := range map[string]string{"market": f.market, "meter": f.meter, "provider": f.provider} {
		if len(value) > maxFilterBytes {
			return f, query.Malformed(name, fmt.Errorf("it is longer than %d bytes", maxFilterBytes))
		}
	}
	if params["kind"] == "" {
		return f, nil
	}
	for kind := range strings.SplitSeq(params["kind"], ",") {
		if !slices.Contains(api.EventKinds(), kind) {
			return f, query.Malformed("kind", fmt.Errorf("%.64q is not a kind of event; the kinds are %s", kind, strings.Join(api.EventKinds(), ", ")))
		}
		if !slices.Contains(f.kinds, kind) { // each leaf is compared with all of them
			f.kinds = append(f.kinds, kind)
		}
	}
	return f, nil
}

// maxFilterBytes is longer than any name.
const maxFilterBytes = 64

// wants reports whether the filter selects a kind. It must name notices, which released clients cannot parse.
func (f eventFilter) wants(kind string) bool {
	return len(f.kinds) == 0 && kind != fsm.KindNotice || slices.Contains(f.kinds, kind)
}

// wantsCommand reports whether a command of this type can give an event that the filter selects. Most
// leaves of a journal are readings, votes and settlements, and decoding them costs more than all else.
func (f eventFilter) wantsCommand(t fsm.Type) bool {
	return f.wants(api.EventOutcome) || f.wants(api.EventAccepted) && (t == fsm.TypeSubmitReading || t == fsm.TypeSubmitReadings)
}

// wantsReceipt reports whether a receipt of this kind can give an event that the filter selects.
func (f eventFilter) wantsReceipt(kind string) bool {
	if kind == fsm.KindReading {
		return f.wants(api.EventClosed) || f.wants(api.EventRejected)
	}
	return f.wants(kind)
}

// namesRecords reports whether the filter names a kind that requires a token. Without one,
// such a request must fail instead of losing events silently.
func (f eventFilter) namesRecords() bool {
	return slices.ContainsFunc(f.kinds, func(kind string) bool { return !slices.Contains(publicKinds, kind) })
}

// event converts a leaf to an event. It returns nil if the filter does not select the leaf,
// or if the reader may not read it.
func (srv *Server) event(r rights.Reader, f eventFilter, s cluster.ScannedLeaf) (*api.Event, error) {
	switch {
	case len(s.Text) == 0 || s.Text[0] == fsm.LeafHeader || s.Text[0] == fsm.LeafEra:
		return nil, nil // receipts show the effects of a new era
	case s.Text[0] == fsm.LeafCommand:
		if r.IsNobody() || !f.wantsCommand(fsm.FrameType(s.Text[1:])) {
			return nil, nil
		}
		return srv.commandEvent(r, f, s)
	case s.Text[0] == fsm.LeafReceipt:
		if kind := fsm.ReceiptKind(s.Text); !f.wantsReceipt(kind) || f.isAboutOthers(kind, s.Text) {
			return nil, nil
		}
		return srv.receiptEvent(r, f, s)
	}
	if !r.All || !f.wants(api.EventUndecodable) || f.market+f.meter+f.provider != "" {
		return nil, nil
	}
	return &api.Event{Kind: api.EventUndecodable, Leaf: api.Uint64(s.Leaf)}, nil
}

// receiptEvent returns the event of a receipt.
func (srv *Server) receiptEvent(r rights.Reader, f eventFilter, s cluster.ScannedLeaf) (*api.Event, error) {
	kind, body, err := fsm.ParseReceipt(s.Text)
	if err != nil {
		return nil, fmt.Errorf("receipt in leaf %d: %w", s.Leaf, err)
	}
	e := &api.Event{Kind: kindOfReceipt(kind, body), Leaf: api.Uint64(s.Leaf)}
	if !f.wants(e.Kind) {
		return nil, nil
	}
	about, err := srv.receiptSubject(f, body)
	if err != nil || !f.matches(about) {
		return nil, err
	}
	if readable, err := r.ReadsReceipt(srv.config.Node, srv.config.Node.View(), body); err != nil || !readable {
		return nil, err
	}
	e.Market, e.Meter, e.Receipt = about.market, about.meter, bytes.Clone(s.Text)
	return e, nil
}

func kindOfReceipt(kind string, body any) string {
	r, ok := body.(*fsm.ReadingReceipt)
	switch {
	case !ok:
		return kind
	case r.Status == "rejected" || r.Status == "quorum_failed":
		return api.EventRejected
	}
	return api.EventClosed
}

// subject is the market, meter and provider of a receipt; a field that does not apply is
// empty.
type subject struct{ market, meter, provider string }

func (f eventFilter) matches(s subject) bool {
	return (f.market == "" || f.market == s.market) && (f.meter == "" || f.meter == s.meter) && (f.provider == "" || f.provider == s.provider)
}

// isAboutOthers reports whether the text of a receipt shows that it cannot match the filter's provider. Settlements and
// releases are most of a journal, and name theirs. An id needs no escaping in JSON.
func (f eventFilter) isAboutOthers(kind string, text []byte) bool {
	return (kind == fsm.KindSettlement || kind == fsm.KindRelease) && !bytes.Contains(text, []byte(f.provider))
}

func (srv *Server) receiptSubject(f eventFilter, body any) (subject, error) {
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		return subject{b.Market, b.Meter, b.Provider}, nil
	case *fsm.ReadingReceipt:
		meter, _ := srv.config.Node.View().Oracle().Meter(b.Meter)
		return subject{b.Market, b.Meter, meter.Provider}, nil
	case *fsm.EvidenceReceipt:
		return subject{market: b.Market}, nil
	case *fsm.DisputeReceipt:
		return subject{b.Market, b.Meter, b.Provider}, nil
	case *fsm.FineReceipt:
		return subject{market: b.Market, provider: b.Provider}, nil
	case *fsm.ReleaseReceipt:
		about := subject{market: b.Market, provider: b.Provider}
		if f.meter == "" || f.market != "" && f.market != b.Market {
			return about, nil // avoids reading the index when the filter does not need it
		}
		settlement, err := rights.SettlementReceipt(srv.config.Node, b.Market, b.Settlement)
		if err != nil {
			return about, err
		}
		about.meter = settlement.Meter
		return about, nil
	case *fsm.NoticeReceipt:
		market, _, _ := strings.Cut(b.Fact("settlement"), "/")
		return subject{market, b.Fact("meter"), b.Fact("provider")}, nil
	case *fsm.ThresholdReceipt:
		return subject{market: b.Fact("market"), meter: b.Fact("meter")}, nil
	}
	return subject{}, nil
}

func checkpointEvent(last uint64, p cosign.FinalCheckpoint) *api.Event {
	return &api.Event{Kind: api.EventCheckpoint, Leaf: api.Uint64(last), Checkpoint: &api.Checkpoint{
		Size: api.Uint64(p.Size), Root: p.Root.String(), Cosigners: p.Cosigners, Note: string(p.Note),
	}}
}
