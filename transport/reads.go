package transport

import (
	"strings"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/explain"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/reads"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// readRoutes registers the reads that answer with JSON. This file has those that need the server or take no token,
// by their groups in the documents.
func (srv *Server) readRoutes() {
	server := srv.readServer()
	reads.RegisterQueries(server)
	srv.commandReads(server.Group("commands"))
	srv.readingReads(server.Group("readings"))
	srv.treasuryReads(server.Group("treasury"))
	srv.evidenceReads(server.Group("evidence"))
	srv.explainReads(server.Group("explain"))
	srv.keyReads(server.Group("keys"))
	srv.clusterReads(server.Group("cluster"))
}

func (srv *Server) commandReads(g reads.Group) {
	readLocal(srv, g, "outcome", api.GetOutcome, srv.outcome, rights.KeyHolders.Described("The signer of the command, admins and auditors. All others get the response for an unknown command."),
		"The outcome of a command by its ID")
	reads.Register(g, "pending", api.GetPending, srv.pending, rights.Restricted,
		"The commands that wait for signatures on this node",
		"Each node has only what was given to it: read all nodes, and merge the signatures. A command disappears when it has taken effect or has expired.",
		"On a slow link, list them with max_payload, and read each long payload by its id from one node.")
}

func (srv *Server) readingReads(g reads.Group) {
	reads.Register(g, "readings", api.GetReadings, srv.readings, rights.OfMeters,
		"The open readings of a market, by number",
		"A reading is open until it is settled, rejected or otherwise closed. /v1/readings/{market}/{number} also returns closed readings. With wait, the request waits for a reading if there is none. With signed, a page can be shorter than the limit; next continues it.")
}

func (srv *Server) treasuryReads(g reads.Group) {
	public(srv, g, "asset", api.GetAsset, query.Asset,
		"How people write the money of the cluster",
		"All amounts in the API are whole minor units. Use this name, symbol and number of decimal places to display them.")
}

func (srv *Server) evidenceReads(g reads.Group) {
	public(srv, g, "witnesses", api.GetWitnesses, srv.witnesses, "The witnesses outside the committee, and the logs that this node witnesses")
}

func (srv *Server) explainReads(g reads.Group) {
	// The id can have several segments. The router's notation for that is not part of the documented path.
	wide := api.Route[api.Explanation](strings.Replace(string(api.GetExplain), "}", "...}", 1))
	reads.Read(g, "explain", wide, srv.explain, rights.OfMeters,
		"The status of an object, what it is waiting for, and who can act",
		"The id is one of: KIND/NAME, such as settlement/energy/3, meter/roof-1, withdrawal/ID, key/ID or receipt/42; MARKET/NUMBER for a reading; "+
			"the name of a meter, principal, node or account; a long id in hex, or its first digits; the reference of a bank transfer; words from the title or memo of a disbursement, such as the number of an invoice; its recipient. "+
			"An id that stands for several objects is refused with a list of them. Slashes may be percent-encoded.")
	paths := srv.api.OpenAPI().Paths
	paths[string(api.GetExplain)] = paths[string(wide)]
	delete(paths, string(wide))
}

func (srv *Server) keyReads(g reads.Group) {
	readLocal(srv, g, "reader", api.GetReader, srv.readerRights, rights.PublicParts.Described("Everybody. The response describes the caller."),
		"The caller, and the permissions of its key")
}

func (srv *Server) clusterReads(g reads.Group) {
	readLocal(srv, g, "conditions", api.GetConditions, srv.readConditions, rights.PublicParts.Described("Without a token, only conditions of nodes and of the committee are shown. "+rights.OfMeters.Readers+" Those who may read the treasury also see who paused payments, and why."),
		"Everything that needs somebody",
		"Each condition names the object, who can act and the next command. One node is enough: it responds even while the committee accepts no commands. It checks every two seconds.")
	reads.Register(g, "digest", api.GetDigest, srv.digest, rights.AnyKey,
		"Digest of the responding node's current state",
		"Nodes that have applied the same log entry return the same digest.")
	readLocal(srv, g, "node-report", api.GetNodeReport, srv.nodeReport, rights.Restricted,
		"What the responding node has counted and checked about itself",
		"It covers this node since its start, and violations across restarts, so read it from every node. It responds even while the committee accepts no commands. "+
			"A violation is a command that a registered key signed without permission, or a read that is reserved to other roles. "+
			"These are not violations: a command that lacks further signatures, an expired or revoked key, a suspended provider, an unknown meter, and a wrong signature. "+
			"Clients confirm a refusal at a second node, so one attempt can count on two.")
	public(srv, g, "nodes", api.GetNodes, srv.nodes,
		"The committee, with signed pins of the responding node's TLS key",
		"A node signs pins for its own TLS key only, so request them from every node that you connect to.")
	reads.Read(g, "status", api.GetStatus, srv.status, rights.AnyKey, "Status of the responding node")
}

func (srv *Server) explain(s query.State, r rights.Reader, in *explainInput) (api.Explanation, error) {
	return explain.Object(s, srv.config.Node, r, in.ID)
}

// explainInput selects an object.
type explainInput struct {
	query.Input
	ID string `path:"id" maxLength:"160" doc:"the object to explain" example:"settlement/energy/3"`
}
