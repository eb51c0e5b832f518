package client_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// longCommand returns a registration whose payload a list leaves out, as a node has it.
func longCommand(t *testing.T, prefix string, admins ...byte) (envelope.Envelope, api.PendingCommand) {
	t.Helper()
	b := &fsm.RegisterMeters{Market: "energy"}
	for i := range 40 {
		b.Meters = append(b.Meters, fsm.MeterRow{Meter: fmt.Sprintf("%s-%03d", prefix, i), Provider: "pv", Capacity: 1000, Payer: "city", IntervalMs: 900_000})
	}
	issued := time.Now().Truncate(time.Hour)
	e, err := command.Signer{Key: adminKey(admins[0]), Cluster: pendingCluster}.BuildThreshold(b, [16]byte{1}, issued, 24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range admins[1:] {
		e.Signatures = append(e.Signatures, envelope.Sign(adminKey(n), e.PayloadType, e.Payload))
	}
	p := pendingOn(e, admins...)
	p.Name, p.Size = "register_meters", uint32(len(e.Payload))
	p.IssuedAt, p.ExpiresAt = issued.UnixMilli(), issued.Add(24*time.Hour).UnixMilli()
	return e, p
}

// listingInbox is a node that leaves long payloads out of a list. It counts those that it sends.
func listingInbox(payloads *atomic.Int32, commands ...api.PendingCommand) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var page []api.PendingCommand
		for _, p := range commands {
			switch {
			case r.URL.Query().Has("max_payload") && p.Size > 0:
				p.Payload = ""
			case r.URL.Query().Has("max_payload"):
			case strings.Contains(r.URL.Query().Get("id"), p.ID):
				payloads.Add(1)
			default:
				continue
			}
			page = append(page, p)
		}
		inboxWith(page...)(w, r)
	}
}

func refuseAsMalformed(w http.ResponseWriter) {
	w.WriteHeader(http.StatusUnprocessableEntity)
	fmt.Fprint(w, `{"code":"MalformedPayload"}`)
}

func TestInboxFetchesOnlyWantedPayloadsAndEachOnce(t *testing.T) {
	wanted, first := longCommand(t, "roof", 1)
	_, second := longCommand(t, "barn", 1)
	var payloads atomic.Int32
	node := listingInbox(&payloads, first, second, pendingOn(depositOf(t, 5, 1), 1))
	c := clientOfAll(t, client.Config{}, node, node, node)
	list, err := c.ListInbox(t.Context())
	if err != nil || len(list.Commands) != 3 || len(list.Inbox().Commands) != 1 || payloads.Load() != 0 {
		t.Fatalf("%d payloads for %+v, %v", payloads.Load(), list.Commands, err)
	}
	list, err = c.FetchListed(t.Context(), list, func(one client.Listed) bool { return one.ID == wanted.Identity() })
	has := slices.ContainsFunc(list.Inbox().Commands, func(p client.Pending) bool { return string(p.Command.JSON()) == string(wanted.JSON()) })
	if err != nil || !has || payloads.Load() != 1 {
		t.Errorf("%d payloads for %+v, %v", payloads.Load(), list.Commands, err)
	}
}

func TestInboxOfOlderNodes(t *testing.T) {
	long, _ := longCommand(t, "roof", 1)
	old := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "" {
			refuseAsMalformed(w)
			return
		}
		inboxWith(pendingOn(long, 1), pendingOn(depositOf(t, 5, 1), 1))(w, r)
	}
	in, err := clientOfAll(t, client.Config{}, old, old).InboxOf(t.Context(), fsm.TypeRegisterMeters)
	if err != nil || len(in.Failed) > 0 || len(in.Commands) != 1 || in.Commands[0].Command.Identity() != long.Identity() {
		t.Errorf("%+v, %v", in, err)
	}
}

// The liar is the node that a client asks first, and only one other has the command.
func TestShortRowsOfALiar(t *testing.T) {
	e, honest := longCommand(t, "roof", 1)
	_, other := longCommand(t, "barn", 1, 2)
	for name, lie := range map[string]func(p *api.PendingCommand){
		"another kind":        func(p *api.PendingCommand) { p.Name = "deposit" },
		"it has expired":      func(p *api.PendingCommand) { p.ExpiresAt = 1 },
		"another payload":     func(p *api.PendingCommand) { p.Payload = other.Payload },
		"no payload":          func(p *api.PendingCommand) { p.Payload = "" },
		"forged signatures":   func(p *api.PendingCommand) { p.Signed = other.Signed },
		"an invented command": func(p *api.PendingCommand) { p.ID = other.ID },
	} {
		altered := honest
		lie(&altered)
		var payloads atomic.Int32
		c := clientOfAll(t, client.Config{}, listingInbox(&payloads, altered), listingInbox(&payloads, honest), listingInbox(&payloads))
		list, err := c.ListInbox(t.Context())
		if err == nil {
			list, err = c.FetchListed(t.Context(), list, func(one client.Listed) bool { return one.Name == "register_meters" })
		}
		if err != nil || len(list.Commands) != 1 || string(list.Commands[0].Command.JSON()) != string(e.JSON()) || list.Commands[0].Missing() != 1 {
			t.Errorf("%s: %+v, %v", name, list.Commands, err)
		}
	}
}

func TestPayloadThatNoNodeDeliversIsUnknown(t *testing.T) {
	_, long := longCommand(t, "roof", 1)
	breaking := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("id") {
			panic(http.ErrAbortHandler)
		}
		listingInbox(nil, long)(w, r)
	}
	if in, err := clientOfAll(t, client.Config{}, breaking, breaking, inboxWith()).Inbox(t.Context()); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("most nodes have listed it: %+v, %v", in, err)
	}
	if in, err := clientOfAll(t, client.Config{}, breaking, inboxWith(), inboxWith()).Inbox(t.Context()); err != nil || len(in.Failed) != 1 {
		t.Errorf("one node has listed it: %+v, %v", in, err)
	}
}

// Only a node that lacks a long command, or is older, gets its payload with a further signature.
func TestApprovalNamesALongCommandByItsID(t *testing.T) {
	e, kept := longCommand(t, "roof", 1, 2)
	kept.Required = 3
	var payloads atomic.Int32
	node := func(knowsID bool) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			var in api.Posting
			if err := json.NewDecoder(r.Body).Decode(&in); err != nil || in.ID != "" && !knowsID {
				refuseAsMalformed(w)
				return
			}
			answer := kept
			if knowsID {
				answer.Payload = ""
			}
			if in.Envelope.Payload != "" {
				payloads.Add(1)
			}
			_ = json.NewEncoder(w).Encode(answer)
		}
	}
	posted, err := clientOfAll(t, client.Config{}, node(true), node(false), node(true)).Post(t.Context(), e)
	if err != nil || posted.Kept != 3 || posted.Missing != 1 || payloads.Load() != 1 {
		t.Errorf("%d payloads: %+v, %v", payloads.Load(), posted, err)
	}
}
