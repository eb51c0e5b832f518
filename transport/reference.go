package transport

import (
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/packing"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/reference"
	"github.com/tallyvault/tallyvault/transport/schema"
	"github.com/tallyvault/tallyvault/treasury"
)

const htmlText = "text/html; charset=utf-8"

func (srv *Server) referenceRoute() {
	srv.raw(huma.Operation{
		OperationID: "index", Method: http.MethodGet, Path: "/{$}", Tags: []string{"documents"},
		Summary:     "The entry points of this API",
		Description: "A browser gets the first page of the explorer.",
		Responses:   srv.responses(http.StatusOK, "the paths", srv.content("application/json", api.Index{})),
	}, srv.index)
	srv.raw(huma.Operation{
		OperationID: "reference", Method: http.MethodGet, Path: referencePath, Tags: []string{"documents"},
		Summary:   "This API as a page for people, with a search",
		Responses: srv.responses(http.StatusOK, "a page", map[string]*huma.MediaType{htmlText: {Schema: &huma.Schema{Type: huma.TypeString}}}),
	}, srv.serveReference)
}

const referencePath = "/reference"

func (srv *Server) index(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("Vary", "Accept")
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		srv.servePage(w, r)
		return nil
	}
	return writeJSON(w, api.Index{
		Cluster: srv.cluster, Reference: referencePath, OpenAPI: "/openapi.json", Schemas: string(api.GetSchemas), Nodes: string(api.GetNodes),
	})
}

// A referencePage is a [reference.Page] as it is served.
type referencePage struct {
	html   packing.Fixed
	policy string
}

// serveReference serves the page with a policy that blocks all other content.
func (srv *Server) serveReference(w http.ResponseWriter, r *http.Request) error {
	page, err := srv.page()
	if err != nil {
		return err
	}
	w.Header().Set("Content-Security-Policy", page.policy)
	w.Header().Set("Referrer-Policy", "no-referrer")
	return writeDocument(w, htmlText, page.html.For(acceptedCodings(r), w.Header()))
}

func (srv *Server) renderReference() (referencePage, error) {
	doc, err := srv.document()
	if err != nil {
		return referencePage{}, err
	}
	source := reference.Source{OpenAPI: doc.openAPI.Plain(), Address: srv.config.Node.Self().APIAddress}
	for _, f := range fsm.CommandSpecs() {
		source.Commands = append(source.Commands, reference.Command{
			Name: f.Name, PayloadType: f.PayloadType, Scope: f.Scope, Threshold: f.Threshold, Schema: schema.PayloadName(f.Name),
		})
	}
	for _, f := range fsm.ReceiptSpecs() {
		source.Receipts = append(source.Receipts, reference.Schema{Kind: f.Kind, Schema: schema.ReceiptName(f.Kind)})
	}
	for _, n := range doc.listed {
		if n.Kind == api.SchemaOfBody {
			source.Bodies = append(source.Bodies, n.Name)
		}
	}
	for _, code := range fsm.Codes() {
		source.Codes = append(source.Codes, reference.Code{
			Code: string(code), Cause: code.Cause(), Recovery: code.Recovery(), Runbook: query.RunbookOf(code), Status: query.StatusOf[code],
		})
	}
	for _, id := range []treasury.AccountID{
		treasury.Treasury, treasury.TreasuryReserved, treasury.TreasuryHeld, treasury.Payer("NAME"), treasury.Provider("NAME"), treasury.ProviderHeld("NAME"),
		treasury.PayeeAccount("NAME"), treasury.PayeeAccount("NAME").Held(), treasury.Leaving, treasury.Bonds, treasury.External(treasury.Asset),
	} {
		source.Accounts = append(source.Accounts, reference.Account{Name: string(id), Purpose: id.Purpose()})
	}
	page, err := reference.Render(source)
	return referencePage{html: packing.NewFixed(page.HTML), policy: page.Policy}, err
}
