package transport

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

const (
	// witnessPrefix follows the node's API address in its URL as a witness.
	witnessPrefix = "/witness"
	// checkpointPrice is the price of a checkpoint to witness, in signature checks: a log and seven nodes.
	checkpointPrice = 8
)

func (srv *Server) witnessRoutes() {
	text := map[string]*huma.MediaType{plainText: {Schema: &huma.Schema{Type: huma.TypeString}}}
	responses := srv.responses(http.StatusOK, "a cosignature for each key, as lines of a signed note", text)
	for status, meaning := range map[string]string{
		"400": "the request is malformed", "403": "the note does not satisfy the policy of its log",
		"404": "this node does not witness the log", "422": "the proof is wrong, or this node has cosigned another history",
	} {
		responses[status] = &huma.Response{Description: meaning, Content: text}
	}
	responses["409"] = &huma.Response{
		Description: "the size of the newest checkpoint that this node has cosigned", Content: map[string]*huma.MediaType{witness.SizeType: text[plainText]},
	}
	srv.raw(huma.Operation{
		OperationID: "add-checkpoint", Method: http.MethodPost, Path: witnessPrefix + witness.Path, Tags: []string{"evidence"},
		Summary:     "Cosign a checkpoint of another log (C2SP tlog-witness)",
		Description: "Only for the logs that the operator has named with tallyvault serve --witness-for.",
		RequestBody: &huma.RequestBody{Required: true, Content: text}, Responses: responses,
	}, srv.addCheckpoint)
	responses = srv.responses(http.StatusOK, "the signed note, with the cosignatures of this node", text)
	responses["404"] = &huma.Response{Description: "this node has cosigned no checkpoint of the log", Content: text}
	srv.raw(huma.Operation{
		OperationID: "witnessed-checkpoint", Method: http.MethodGet, Path: witnessPrefix + "/{origin}/checkpoint", Tags: []string{"evidence"},
		Summary: "The newest checkpoint of another log that this node has cosigned (C2SP tlog-witness)", Responses: responses,
		Parameters: []*huma.Param{{
			Name: "origin", In: "path", Required: true, Description: "SHA-256 of the log's origin, in lower-case hex", Schema: &huma.Schema{Type: huma.TypeString},
		}},
	}, srv.witnessedCheckpoint)
}

func (srv *Server) witnessedCheckpoint(w http.ResponseWriter, r *http.Request) error {
	if srv.config.Witness == nil {
		http.Error(w, "this node witnesses no other log", http.StatusNotFound)
		return nil
	}
	if note := srv.config.Witness.Checkpoint(r.PathValue("origin")); note != nil {
		return writeCheckpoint(w, note)
	}
	http.Error(w, "this node has cosigned no checkpoint of a log whose origin has this hash", http.StatusNotFound)
	return nil
}

func (srv *Server) witnesses(s query.State) api.Witnesses {
	node := srv.config.Node
	out := api.Witnesses{
		Facts: s.Facts(), Node: node.Name(), LogKey: proof.LogVKey(s.Origin(), s.Genesis().LogKey),
		Required: s.Witnessing().Required, FinalSize: api.Uint64(s.FinalSize), Witnesses: []api.Witness{},
	}
	for _, w := range node.Witnesses() {
		row := api.Witness{Name: w.KeyName, Key: w.VKey(), URL: w.URL, Size: api.Uint64(w.Size), EveryMs: w.Every.Milliseconds(), Asks: w.Asks}
		if w.Size > 0 {
			row.At = w.At.UnixMilli()
		}
		if w.Failure != nil {
			row.Failure = w.Failure.Error()
		}
		out.Witnesses = append(out.Witnesses, row)
	}
	if server := srv.config.Witness; server != nil {
		self, _ := s.MemberNamed(node.Name())
		out.AsWitness = &api.WitnessRole{Key: server.Key(), MLDSAKey: server.MLDSAKey(), URL: strings.TrimSuffix(self.APIAddress, "/") + witnessPrefix}
		for _, l := range server.Logs() {
			out.AsWitness.Logs = append(out.AsWitness.Logs, api.WitnessedLog{Origin: l.Origin, Size: api.Uint64(l.Size)})
		}
	}
	return out
}

// addCheckpoint answers in the protocol of witnesses, and with problem documents only when it is overloaded.
func (srv *Server) addCheckpoint(w http.ResponseWriter, r *http.Request) error {
	if srv.config.Witness == nil {
		http.Error(w, "this node witnesses no other log", http.StatusNotFound)
		return nil
	}
	if err := srv.charge(addressOf(r.RemoteAddr), checkpointPrice, time.Now()); err != nil {
		return err
	}
	body, release, err := srv.readBody(w, r, witness.MaxMessage)
	if err != nil {
		return err
	}
	defer release()
	line, err := srv.config.Witness.AddCheckpoint(body)
	refusal, refused := errors.AsType[*witness.Refusal](err)
	switch {
	case refused && refusal.Status == http.StatusConflict:
		w.Header().Set("Content-Type", witness.SizeType)
		w.WriteHeader(http.StatusConflict)
		line = query.Decimal(refusal.Size) + "\n"
	case refused:
		http.Error(w, refusal.Error(), refusal.Status)
		return nil
	case err != nil:
		return err
	default:
		w.Header().Set("Content-Type", plainText)
	}
	_, _ = w.Write([]byte(line)) // the client may have disconnected
	return nil
}
