package transport

import (
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

// Updating reports whether generated files are to be written.
func Updating() bool { return *update }

// ForgottenDisbursement reads a disbursement from the journal alone.
func (srv *Server) ForgottenDisbursement(id string) (api.Disbursement, error) {
	return query.ForgottenDisbursement(srv.now(), id)
}

// InvoiceOf returns the hash that payments of one invoice share.
func (srv *Server) InvoiceOf(d *treasury.Disbursement) ([32]byte, error) {
	return query.InvoiceOf(srv.now(), d)
}

// Reads reports whether the owner of a key may read a receipt; the zero key is nobody's.
func (srv *Server) Reads(id fsm.KeyID, receipt any) (bool, error) {
	v, reader := srv.config.Node.View(), rights.Reader{}
	if key, known := v.Key(id); known {
		reader, _ = checkReader(key, v.Height())
	}
	return reader.ReadsReceipt(srv.config.Node, v, receipt)
}

// AgeSessions makes all sessions and sign-in links older.
func (srv *Server) AgeSessions(by time.Duration) {
	srv.sessions.mu.Lock()
	defer srv.sessions.mu.Unlock()
	for _, all := range []map[string]session{srv.sessions.links, srv.sessions.opened} {
		for secret, s := range all {
			s.until = s.until.Add(-by)
			all[secret] = s
		}
	}
}

// SetRowCost sets the cost of examining a row, in signature checks.
func (srv *Server) SetRowCost(checks float64) { srv.rowCost = checks }

// SetSignedBytes sets the limit of the signed commands on one page of readings.
func (srv *Server) SetSignedBytes(n int) { srv.signedBytes = n }

// HoldTurns takes the turns of all streams until they are returned.
func (srv *Server) HoldTurns() (giveBack func()) {
	for range cap(srv.turns) {
		srv.turns <- struct{}{}
	}
	return func() {
		for range cap(srv.turns) {
			<-srv.turns
		}
	}
}

// SetEventTimes shortens the time limits of streams. Call it before Run.
func (srv *Server) SetEventTimes(heartbeat, stall, behind time.Duration) {
	srv.times = eventTimes{heartbeat: heartbeat, behind: behind}
	srv.patience = stall
}

// SetBodyMemory sets the memory for request bodies. Call it before Run.
func (srv *Server) SetBodyMemory(inAll, ofEach int) {
	srv.bodies.inAll, srv.bodies.ofEach = inAll, ofEach
}
