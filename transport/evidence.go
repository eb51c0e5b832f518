package transport

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// Media types of evidence.
const (
	plainText = "text/plain; charset=utf-8"
	binary    = "application/octet-stream"
)

// proofSuffix selects the proof file of a receipt instead of its description.
const proofSuffix = ".tlog-proof"

func (srv *Server) evidenceRoutes() {
	text := func(media string) map[string]*huma.MediaType {
		return map[string]*huma.MediaType{media: {Schema: &huma.Schema{Type: huma.TypeString}}}
	}
	bytes := map[string]*huma.MediaType{binary: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}
	leaf := &huma.Param{Name: "leaf", In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString, Pattern: "^(0|[1-9][0-9]*)$"}}
	wait := &huma.Param{
		Name: "wait", In: "query", Description: "final: wait up to 30 s until a cosigned checkpoint covers the leaf; a proof file also waits for required outside witnesses",
		Schema: &huma.Schema{Type: huma.TypeString, Enum: []any{"final"}},
	}
	srv.guarded(rights.OfReceipts, huma.Operation{
		OperationID: "receipt", Method: http.MethodGet, Path: string(api.GetReceipt), Tags: []string{"evidence"},
		Summary:    "The content of a journal leaf, and whether a proof exists yet",
		Parameters: []*huma.Param{leaf, wait}, Responses: srv.responses(http.StatusOK, "the receipt", contentOf(srv, api.GetReceipt)),
	}, srv.receipt)
	// The router has no patterns with a suffix, so the route above serves this path too.
	proof := srv.declare(rights.OfReceipts, huma.Operation{
		OperationID: "receipt-proof", Method: http.MethodGet, Path: string(api.GetReceiptProof), Tags: []string{"evidence"},
		Summary:     "The proof file of a journal leaf (C2SP tlog-proof)",
		Description: "Anybody can verify the file offline, so its owner can pass it on.",
		Parameters:  []*huma.Param{leaf, wait}, Responses: srv.responses(http.StatusOK, "the proof", text(plainText)),
	})
	srv.api.OpenAPI().AddOperation(&proof)
	srv.proofsRoute()
	srv.raw(huma.Operation{
		OperationID: "checkpoint", Method: http.MethodGet, Path: "/checkpoint", Tags: []string{"evidence"},
		Summary:     "The newest checkpoint with all required cosignatures (C2SP signed note)",
		Description: "If the committee requires outside witnesses, this checkpoint waits for them. It satisfies the text of /v1/policy, unless the committee has changed since.",
		Responses:   srv.responses(http.StatusOK, "the note", text(plainText)),
	}, srv.checkpoint)
	srv.raw(huma.Operation{
		OperationID: "final-checkpoint", Method: http.MethodGet, Path: string(api.GetFinalCheckpoint), Tags: []string{"evidence"},
		Summary:     "The newest checkpoint cosigned by the committee (C2SP signed note)",
		Description: "It never waits for outside witnesses, so that backups and audits do not depend on them.",
		Responses:   srv.responses(http.StatusOK, "the note", text(plainText)),
	}, func(w http.ResponseWriter, _ *http.Request) error {
		return writeCheckpoint(w, srv.config.Node.Checkpoint())
	})
	srv.guarded(rights.PublicParts.Described("Hashes are public; every receipt contains a secret salt, so nobody can guess its content from its hash. Entries require a key that reads everything."), huma.Operation{
		OperationID: "tile", Method: http.MethodGet, Path: "/tile/{tile...}", Tags: []string{"evidence"},
		Summary:     "Tiles of the journal (C2SP tlog-tiles)",
		Description: "<level>/<number>[.p/<width>] are hashes; entries/<number>[.p/<width>] are leaves.",
		Parameters:  []*huma.Param{{Name: "tile", In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString}}},
		Responses:   srv.responses(http.StatusOK, "the tile", bytes),
	}, srv.tile)
	srv.raw(huma.Operation{
		OperationID: "policy", Method: http.MethodGet, Path: string(api.GetPolicy), Tags: []string{"evidence"},
		Summary:    "The chain of verification policies since genesis; as text, the policy that verifies /checkpoint",
		Parameters: []*huma.Param{{Name: "format", In: "query", Schema: &huma.Schema{Type: huma.TypeString, Enum: []any{"json", "text"}}}},
		Responses:  srv.responses(http.StatusOK, "the chain", map[string]*huma.MediaType{"application/json": contentOf(srv, api.GetPolicy)["application/json"], plainText: {Schema: &huma.Schema{Type: huma.TypeString}}}),
	}, srv.policy)
	srv.raw(huma.Operation{
		OperationID: "genesis", Method: http.MethodGet, Path: string(api.GetGenesis), Tags: []string{"evidence"},
		Summary: "The genesis file", Responses: srv.responses(http.StatusOK, "the signed envelope", contentOf(srv, api.GetGenesis)),
	}, srv.genesis)
}

// receipt serves a leaf to those who may read it.
func (srv *Server) receipt(w http.ResponseWriter, r *http.Request, reader rights.Reader) error {
	params, err := onlyQuery(r, "wait")
	if err != nil {
		return err
	}
	name, proof := strings.CutSuffix(r.PathValue("leaf"), proofSuffix)
	leaf, err := strconv.ParseUint(name, 10, 64)
	if err != nil || query.Decimal(leaf) != name {
		return query.Malformed("leaf", errors.New("it must be the decimal number of a leaf"))
	}
	wait := srv.longPoll(params["wait"] == "final")
	text, err := srv.awaitLeaf(r.Context(), reader, leaf, wait)
	if err != nil {
		return err
	}
	if proof {
		return srv.proof(r.Context(), w, leaf, wait)
	}
	for srv.config.Node.FinalSize() <= leaf && wait.active(r.Context()) {
		wait.until(r.Context(), srv.config.Node.WaitFinal, leaf+1)
	}
	s := srv.stateFor(r.Context())
	out := api.OneReceipt{
		Receipt:    api.Receipt{Leaf: api.Uint64(leaf), Kind: query.KindOf(text), Final: leaf < s.FinalSize},
		Index:      api.Uint64(s.Number()),
		Checkpoint: api.Uint64(s.FinalSize),
	}
	if text[0] == fsm.LeafReceipt {
		out.Body = json.RawMessage(text)
		out.Happened = new(s.Happened(reader, query.BodyOf(&out.Receipt)))
	}
	if out.Final {
		out.Proof = string(api.GetReceiptProof.Of(leaf))
	}
	w.Header().Set("Tallyvault-Index", query.Decimal(s.Number()))
	return writeJSON(w, out)
}

// awaitLeaf returns a leaf that the reader may read. An outcome can name one before this node has applied its entry.
func (srv *Server) awaitLeaf(ctx context.Context, reader rights.Reader, leaf uint64, wait *longPoll) ([]byte, error) {
	if leaf >= srv.config.Node.View().TreeSize() && wait.active(ctx) {
		if _, err := srv.state(ctx, query.Freshness{Consistency: "default"}); err != nil {
			return nil, err
		}
	}
	return reader.Leaf(srv.config.Node, leaf)
}

// The bounds of an answer with several proofs.
const (
	maxProvenLeaves = 256
	maxProvenBytes  = 1 << 20
	proofsWait      = 3 * time.Second
)

func (srv *Server) proofsRoute() {
	leaves := &huma.Param{
		Name: "leaves", In: "query", Required: true, Description: "up to 256 ascending numbers, separated by commas",
		Schema: &huma.Schema{Type: huma.TypeString, Pattern: "^[0-9]+(,[0-9]+)*$"},
	}
	srv.guarded(rights.OfReceipts, huma.Operation{
		OperationID: "proofs", Method: http.MethodGet, Path: string(api.GetProofs), Tags: []string{"evidence"},
		Summary: "Several receipts with one proof, from which the proof file of each follows",
		Description: "It waits up to 3 s for the proof of the first leaf. The response stops before the first later leaf that has no proof yet, " +
			"that the caller may not read, or that would make it longer than 1 MiB.",
		Parameters: []*huma.Param{leaves}, Responses: srv.responses(http.StatusOK, "the bundle", contentOf(srv, api.GetProofs)),
	}, srv.provenLeaves)
}

// provenLeaves serves the first of some leaves, as far as they have a proof.
func (srv *Server) provenLeaves(w http.ResponseWriter, r *http.Request, reader rights.Reader) error {
	leaves, err := leavesIn(r)
	if err != nil {
		return err
	}
	budget := rowBudget{srv, addressOf(r.RemoteAddr)}
	if err := budget.ChargeRows(2 * query.RowsPerText * len(leaves)); err != nil {
		return err
	}
	ctx, node := r.Context(), srv.config.Node
	wait := srv.longPollFor(proofsWait)
	first, err := srv.awaitLeaf(ctx, reader, leaves[0], wait)
	if err != nil {
		return err
	}
	if !isReceipt(first) {
		return query.Malformed("leaves", errors.New("the first one is no receipt, so request its proof file separately"))
	}
	checkpoint, err := node.Witnessed(leaves[0] + 1)
	for err != nil && wait.active(ctx) {
		wait.until(ctx, node.WaitWitnessed, leaves[0]+1)
		checkpoint, err = node.Witnessed(leaves[0] + 1)
	}
	if err != nil {
		return err
	}
	bundle, err := query.BundleOf(ctx, srv.now(), srv.bundled(reader, leaves, checkpoint.Size))
	if err != nil {
		return err
	}
	return writeJSON(w, bundle)
}

// bundled returns the first of some leaves, and those after it that can join it under a checkpoint of some size.
func (srv *Server) bundled(reader rights.Reader, leaves []uint64, size uint64) []uint64 {
	bytes := 0
	for i, leaf := range leaves[1:] {
		text, err := reader.Leaf(srv.config.Node, leaf)
		bytes += len(text)
		servable := err == nil && isReceipt(text) && leaf < size
		if !servable || bytes > maxProvenBytes {
			return leaves[:1+i]
		}
	}
	return leaves
}

// isReceipt reports whether a leaf is a receipt. A bundle cannot hold the others, which are no text.
func isReceipt(leaf []byte) bool { return len(leaf) > 0 && leaf[0] == fsm.LeafReceipt }

// leavesIn returns the leaves that a request names, at least one.
func leavesIn(r *http.Request) (leaves []uint64, err error) {
	params, err := onlyQuery(r, "leaves")
	if err != nil {
		return nil, err
	}
	for text := range strings.SplitSeq(params["leaves"], ",") {
		leaf, err := strconv.ParseUint(text, 10, 63)
		ascends := len(leaves) == 0 || leaf > leaves[len(leaves)-1]
		if err != nil || !ascends || len(leaves) == maxProvenLeaves {
			return nil, query.Malformed("leaves", fmt.Errorf("want 1 to %d ascending numbers, separated by commas", maxProvenLeaves))
		}
		leaves = append(leaves, leaf)
	}
	return leaves, nil
}

// proof serves a receipt file, as soon as a checkpoint has the leaf and all required cosignatures.
func (srv *Server) proof(ctx context.Context, w http.ResponseWriter, leaf uint64, wait *longPoll) error {
	receipt, err := srv.config.Node.Receipt(leaf)
	for (errors.Is(err, cluster.ErrNotFinal) || errors.Is(err, cluster.ErrNotWitnessed)) && wait.active(ctx) {
		wait.until(ctx, srv.config.Node.WaitWitnessed, leaf+1)
		receipt, err = srv.config.Node.Receipt(leaf)
	}
	if err != nil {
		return err
	}
	return writeDocument(w, plainText, receipt.File)
}

func (srv *Server) checkpoint(w http.ResponseWriter, _ *http.Request) error {
	node, least := srv.config.Node, uint64(0)
	if node.View().Witnessing().Required == 0 {
		least = node.FinalSize() // optional cosignatures delay nothing
	}
	published, err := node.Witnessed(least)
	if errors.Is(err, cluster.ErrNotWitnessed) {
		return query.Problem(fsm.NotFound, fsm.Field{Name: "kind", Value: "checkpoint"}, fsm.Field{Name: "reason", Value: fsm.ReasonNotWitnessed})
	}
	if errors.Is(err, cluster.ErrIncomplete) {
		return err
	}
	return writeCheckpoint(w, published.Note)
}

func writeCheckpoint(w http.ResponseWriter, note []byte) error {
	if note == nil {
		return query.Problem(fsm.NotFound, fsm.Field{Name: "kind", Value: "checkpoint"}, fsm.Field{Name: "reason", Value: "the committee has not cosigned a checkpoint yet"})
	}
	w.Header().Set("Cache-Control", "no-cache")
	return writeDocument(w, plainText, note)
}

func (srv *Server) policy(w http.ResponseWriter, r *http.Request) error {
	params, err := onlyQuery(r, "format")
	if err != nil {
		return err
	}
	s := srv.stateFor(r.Context())
	if format := params["format"]; format == "text" || format == "" && strings.HasPrefix(r.Header.Get("Accept"), "text/plain") {
		// The policy of the newest final checkpoint. A witness needs it after a change, before /checkpoint can follow.
		return writeDocument(w, plainText, s.PolicyAt(s.FinalSize).FormatWith(s.Witnessing().Ed25519().File()))
	}
	steps, newest, err := srv.config.Node.PolicyChain()
	if err != nil {
		return err
	}
	g := s.Genesis()
	chain := api.PolicyChain{
		Facts: s.Facts(), Genesis: g.Envelope.JSON(), Hash: hex.EncodeToString(g.Hash[:]),
		Changes: changesIn(s), Chain: string(proof.FormatChain(steps)), Policy: string(newest.Format()),
	}
	if named := s.Witnessing(); named.Required > 0 {
		chain.WitnessesFrom = api.Uint64(named.Since + 1)
		if classic := named.Ed25519(); classic.Required > 0 {
			chain.Witnesses = string(classic.File().Format())
		}
		if named.HasMLDSA() {
			chain.AllWitnesses = string(named.File().Format())
		}
	}
	return writeJSON(w, chain)
}

// changesIn lists the changes of the committee, with node names instead of seat numbers.
func changesIn(s query.State) []api.PolicyChange {
	changes := []api.PolicyChange{}
	for _, c := range s.Changes() {
		row := api.PolicyChange{
			Change: api.Uint64(c.Number), Old: s.NamesOf(c.Old), New: s.NamesOf(c.New), Standing: c.Standing, Decided: api.Uint64(c.Decided),
		}
		if c.Ended > 0 {
			row.Ended = new(api.Uint64(c.Ended))
		}
		changes = append(changes, row)
	}
	return changes
}

func (srv *Server) genesis(w http.ResponseWriter, _ *http.Request) error {
	return writeDocument(w, "application/json", srv.config.Genesis.File())
}

// onlyQuery reads the query of a raw route. It rejects unknown and repeated parameters.
func onlyQuery(r *http.Request, names ...string) (map[string]string, error) {
	values := map[string]string{}
	for name, given := range r.URL.Query() {
		if !slices.Contains(names, name) || len(given) != 1 {
			return nil, query.Malformed("query", errors.New("it contains an unknown or repeated parameter"))
		}
		values[name] = given[0]
	}
	return values, nil
}
