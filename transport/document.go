package transport

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/packing"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/schema"
)

// Media types of documents.
const (
	openAPIJSON = "application/openapi+json"
	schemaJSON  = "application/schema+json"
)

// newSchemas creates the registry of the API's schemas. In it, 64-bit numbers are decimal
// strings, as in the JSON.
func newSchemas() huma.Registry {
	r := huma.NewMapRegistry(schema.Components, huma.DefaultSchemaNamer)
	r.RegisterTypeAlias(reflect.TypeFor[api.Uint64](), reflect.TypeFor[decimalText]())
	for _, p := range schema.Shared() {
		r.Map()[p.Name] = &huma.Schema{Type: p.Schema.Type, Pattern: p.Schema.Pattern, Description: p.Schema.Description}
	}
	return r
}

// decimalText describes api.Uint64 to the HTTP library, which would otherwise treat it as
// an arbitrary string.
type decimalText struct{}

// Schema implements huma.SchemaProvider.
func (decimalText) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Ref: schema.Components + schema.Uint64}
}

// document is the description of the API, and the documents generated from it.
type document struct {
	openAPI    packing.Fixed
	components map[string]json.RawMessage
	listed     []api.SchemaName // the schemas at /v1/schemas
	standalone map[string][]byte
}

func (srv *Server) documentRoutes() {
	object := &huma.Schema{Type: huma.TypeObject}
	srv.raw(huma.Operation{
		OperationID: "openapi", Method: http.MethodGet, Path: "/openapi.json", Tags: []string{"documents"},
		Summary:   "This API as an OpenAPI document",
		Responses: srv.responses(http.StatusOK, "OpenAPI 3.1", map[string]*huma.MediaType{openAPIJSON: {Schema: object}}),
	}, srv.serveOpenAPI)
	srv.raw(huma.Operation{
		OperationID: "schemas", Method: http.MethodGet, Path: string(api.GetSchemas), Tags: []string{"documents"},
		Summary:   "The names of the JSON Schemas of all payloads, receipts and bodies",
		Responses: srv.responses(http.StatusOK, "the names", contentOf(srv, api.GetSchemas)),
	}, srv.serveSchemas)
	srv.raw(huma.Operation{
		OperationID: "schema", Method: http.MethodGet, Path: string(api.GetSchema), Tags: []string{"documents"},
		Summary:    "A self-contained JSON Schema (2020-12)",
		Parameters: []*huma.Param{{Name: "name", In: "path", Required: true, Example: "SubmitReadingPayload", Schema: &huma.Schema{Type: huma.TypeString}}},
		Responses:  srv.responses(http.StatusOK, "the schema", map[string]*huma.MediaType{schemaJSON: {Schema: object}}),
	}, srv.serveSchema)
}

func (srv *Server) serveOpenAPI(w http.ResponseWriter, r *http.Request) error {
	doc, err := srv.document()
	if err != nil {
		return err
	}
	return writeDocument(w, openAPIJSON, doc.openAPI.For(acceptedCodings(r), w.Header()))
}

func (srv *Server) serveSchemas(w http.ResponseWriter, _ *http.Request) error {
	doc, err := srv.document()
	if err != nil {
		return err
	}
	return writeJSON(w, api.Schemas{Schemas: doc.listed})
}

func (srv *Server) serveSchema(w http.ResponseWriter, r *http.Request) error {
	doc, err := srv.document()
	if err != nil {
		return err
	}
	text, ok := doc.standalone[r.PathValue("name")]
	if !ok {
		return query.Missing("schema", r.PathValue("name"))
	}
	return writeDocument(w, schemaJSON, text)
}

func writeDocument(w http.ResponseWriter, mediaType string, text []byte) error {
	w.Header().Set("Content-Type", mediaType)
	_, _ = w.Write(text) // the client may have disconnected
	return nil
}

// Document returns the OpenAPI 3.1 description of the API.
func (srv *Server) Document() ([]byte, error) {
	doc, err := srv.document()
	return doc.openAPI.Plain(), err
}

// Schemas returns the self-contained schemas by name.
func (srv *Server) Schemas() (map[string][]byte, error) {
	doc, err := srv.document()
	return doc.standalone, err
}

// makeDocument adds the schemas of payloads and receipts to the description that the HTTP
// library has generated.
func (srv *Server) makeDocument() (doc document, err error) {
	srv.addEnums()
	var top, components map[string]json.RawMessage
	body, err := json.Marshal(srv.api.OpenAPI())
	if err == nil {
		err = json.Unmarshal(body, &top)
	}
	if err == nil {
		err = json.Unmarshal(top["components"], &components)
	}
	if err == nil {
		err = json.Unmarshal(components["schemas"], &doc.components)
	}
	if err != nil {
		return doc, err
	}
	for kind, all := range map[string][]schema.Named{api.SchemaOfPayload: schema.Payloads(), api.SchemaOfReceipt: schema.Receipts()} {
		for _, n := range all {
			if doc.components[n.Name], err = json.Marshal(n.Schema); err != nil {
				return doc, err
			}
			doc.listed = append(doc.listed, api.SchemaName{Name: n.Name, Kind: kind, Path: schemaPath(n.Name)})
		}
	}
	for _, name := range srv.bodySchemas() {
		doc.listed = append(doc.listed, api.SchemaName{Name: name, Kind: api.SchemaOfBody, Path: schemaPath(name)})
	}
	slices.SortFunc(doc.listed, func(a, b api.SchemaName) int { return strings.Compare(a.Name, b.Name) })
	if components["schemas"], err = json.Marshal(doc.components); err != nil {
		return doc, err
	}
	if top["components"], err = json.Marshal(components); err != nil {
		return doc, err
	}
	text, err := indented(top)
	if err != nil {
		return doc, err
	}
	doc.openAPI = packing.NewFixed(text)
	return doc, doc.makeStandalone()
}

func schemaPath(name string) string { return string(api.GetSchema.Of(name)) }

func indented(v any) ([]byte, error) {
	text, err := json.MarshalIndent(v, "", "  ")
	return append(text, '\n'), err
}

// makeStandalone creates the documents that are served at /v1/schemas/{name}.
func (doc *document) makeStandalone() error {
	doc.standalone = make(map[string][]byte, len(doc.listed))
	for _, n := range doc.listed {
		text, err := schema.Standalone(n.Name, doc.components)
		if err != nil {
			return err
		}
		if doc.standalone[n.Name], err = indented(text); err != nil {
			return err
		}
	}
	return nil
}

// bodySchemas returns the names of the schemas of request and response bodies.
func (srv *Server) bodySchemas() []string {
	names := map[string]bool{}
	add := func(content map[string]*huma.MediaType) {
		for _, m := range content {
			if name, ok := strings.CutPrefix(m.Schema.Ref, schema.Components); ok {
				names[name] = true
			}
		}
	}
	for _, path := range srv.api.OpenAPI().Paths {
		for _, op := range []*huma.Operation{path.Get, path.Post, path.Put, path.Delete} {
			if op == nil {
				continue
			}
			if op.RequestBody != nil {
				add(op.RequestBody.Content)
			}
			for _, r := range op.Responses {
				add(r.Content)
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// addEnums adds to the API's schemas what Go types cannot express: the codes of refusals,
// the names and payload types of commands, and the contents of open members.
func (srv *Server) addEnums() {
	schemas := srv.api.OpenAPI().Components.Schemas.Map()
	property := func(name, member string) *huma.Schema {
		p := schemas[name].Properties[member]
		if p == nil {
			panic(fmt.Sprintf("transport: the schema %s has no member %s", name, member))
		}
		return p
	}
	ref := func(name string) *huma.Schema { return &huma.Schema{Ref: schema.Components + name} }
	var codes, commands, receipts []any
	var bodies []*huma.Schema
	payloads := map[string]any{}
	for _, code := range fsm.Codes() {
		codes = append(codes, string(code))
	}
	for _, f := range fsm.CommandSpecs() {
		commands = append(commands, f.Name)
		payloads[f.PayloadType] = map[string]string{"$ref": schema.Components + schema.PayloadName(f.Name)}
	}
	for _, f := range fsm.ReceiptSpecs() {
		receipts = append(receipts, f.Kind)
		bodies = append(bodies, ref(schema.ReceiptName(f.Kind)))
	}
	for _, at := range [][2]string{{"Problem", "code"}, {"Problem", "title"}, {"Outcome", "code"}} {
		property(at[0], at[1]).Enum = codes
	}
	property("Outcome", "command").Enum = commands
	kinds := append(receipts, query.KindEntry, query.KindCommand, query.KindUndecodable, query.KindEra)
	for _, name := range []string{"Receipt", "OneReceipt"} {
		property(name, "kind").Enum = kinds
		property(name, "body").AnyOf = bodies
	}
	property("PolicyChain", "genesis").AllOf = []*huma.Schema{ref("Envelope")}
	property("Node", "pins").AllOf = []*huma.Schema{ref("Envelope")}
	for _, path := range []string{"/v1/commands", "/v1/commands:batch"} {
		srv.api.OpenAPI().Paths[path].Post.Extensions = map[string]any{"x-payloads": payloads}
	}
}
