package explorer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
)

// hostile is a text that breaks out of every context of a page that does not escape it.
const hostile = `x'"></script></title><script>alert(1)</script><img src=x onerror=alert(2)>&{{.}}javascript:alert(3)`

// inventedAPI answers reads with invented values of the form that the API's document describes. It fails the
// test for reads that the document does not allow.
type inventedAPI struct {
	t          *testing.T
	text       string // the value of every text
	rows       int    // the length of every list
	endless    bool   // each page of a list is full, and has a next one
	number     string // the value of every number
	refused    int    // the status of reads that need a key; 0 gives an answer
	busy       string // the path of a read that fails
	behind     bool   // whether the index of statements is
	reads      []string
	schemas    map[string]schema
	operations *http.ServeMux
}

// schema is the part of a JSON Schema that the invention needs.
type schema struct {
	Ref        string             `json:"$ref"`
	Type       string             `json:"type"`
	Format     string             `json:"format"`
	Pattern    string             `json:"pattern"`
	Enum       []any              `json:"enum"`
	Items      *schema            `json:"items"`
	Properties map[string]*schema `json:"properties"`
}

type operation struct {
	Security   []map[string][]string
	Parameters []struct{ Name, In string }
	Responses  map[string]struct {
		Content map[string]struct{ Schema schema }
	}
}

func newInventedAPI(t *testing.T) *inventedAPI {
	t.Helper()
	text, err := os.ReadFile("../../deploy/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	var document struct {
		Paths      map[string]map[string]operation
		Components struct{ Schemas map[string]schema }
	}
	if err := json.Unmarshal(text, &document); err != nil {
		t.Fatal(err)
	}
	a := &inventedAPI{t: t, text: "energy", rows: 2, number: "12345", schemas: document.Components.Schemas, operations: http.NewServeMux()}
	for path, methods := range document.Paths {
		get, reads := methods["get"]
		if !reads || strings.Contains(path, ".tlog-proof") || path == "/" {
			continue // the router has no patterns with a suffix
		}
		if path == "/v1/explain/{id}" {
			path = "/v1/explain/{id...}" // an id can have slashes
		}
		a.operations.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) { a.answer(w, r, get) })
	}
	a.operations.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the API has no route for %s", r.URL) })
	return a
}

var fromTheIndex = regexp.MustCompile(`^/v1/(statements/|claims|governor|provider-service|energy/summary|energy/delivered|(meters|markets)/.*/(days|readings))`)

// read is the Read of a [Config].
func (a *inventedAPI) read(_ context.Context, path string, query url.Values) ([]byte, error) {
	if a.reads = append(a.reads, path); len(a.reads) > 10*maxReads {
		return nil, errors.New("the page reads without end")
	}
	if path == a.busy {
		return nil, &api.Problem{Status: http.StatusServiceUnavailable, Cause: "The node is busy."}
	}
	if a.behind && (query.Has("details") && path == string(api.GetMeters) || fromTheIndex.MatchString(path)) {
		return nil, &api.Problem{Status: http.StatusServiceUnavailable, Code: "Unavailable", Cause: "Still reading.", Fields: map[string]string{"indexed": "1000", "leaves": "9000"}}
	}
	r := httptest.NewRequest(http.MethodGet, path+"?"+query.Encode(), nil)
	w := httptest.NewRecorder()
	a.operations.ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		return nil, &api.Problem{Status: w.Code, Code: "Unauthorized", Cause: "No key.", Fields: map[string]string{"kind": a.text}}
	}
	return w.Body.Bytes(), nil
}

func (a *inventedAPI) answer(w http.ResponseWriter, r *http.Request, op operation) {
	known := map[string]bool{}
	for _, p := range op.Parameters {
		known[p.Name] = p.In == "query"
	}
	for name := range r.URL.Query() {
		if !known[name] {
			a.t.Errorf("%s has no parameter %s", r.URL.Path, name)
		}
	}
	if known["consistency"] && r.URL.Query().Get("consistency") != "stale" {
		a.t.Errorf("%s waits for the leader, so the page would hang while too few nodes run", r.URL)
	}
	if a.refused != 0 && !slices.ContainsFunc(op.Security, func(s map[string][]string) bool { return len(s) == 0 }) {
		w.WriteHeader(a.refused)
		return
	}
	content, isJSON := op.Responses["200"].Content["application/json"]
	if !isJSON || r.URL.Query().Get("format") == "text" {
		fmt.Fprint(w, a.text)
		return
	}
	body := a.invent(&content.Schema, "", 0)
	if a.endless && known["limit"] {
		a.fill(body.(map[string]any), r.URL.Query().Get("limit"))
	}
	if err := json.NewEncoder(w).Encode(body); err != nil {
		a.t.Error(err)
	}
}

// fill makes a full page of the lists in an answer, and adds the place of the next page.
func (a *inventedAPI) fill(body map[string]any, limit string) {
	most, err := strconv.Atoi(limit)
	if err != nil {
		most = 100
	}
	for name, value := range body {
		if list, is := value.([]any); is && len(list) > 0 {
			body[name] = slices.Repeat(list[:1], most)
		}
	}
	body["next"] = a.number
}

// invent returns a value for a member of an answer.
func (a *inventedAPI) invent(s *schema, member string, depth int) any {
	if name, found := strings.CutPrefix(s.Ref, "#/components/schemas/"); found {
		known := a.schemas[name]
		return a.invent(&known, member, depth)
	}
	switch {
	case member == "body":
		return json.RawMessage(a.receipt())
	case member == "next" && s.Type == "string": // otherwise a list would have no end
		return ""
	case member == "zone":
		return "Asia/Kathmandu"
	case member == "period":
		return "2026-11-03"
	case len(s.Enum) > 0:
		return s.Enum[0]
	case s.Pattern != "":
		return a.number
	}
	switch s.Type {
	case "string":
		return a.text
	case "integer", "number":
		if s.Format == "int32" {
			return json.Number(a.number[:min(len(a.number), 2)]) // some are of 8 bits
		}
		return json.Number(a.number[:min(len(a.number), 18)])
	case "boolean":
		return a.rows > 0
	case "array":
		list := []any{}
		for range a.rows {
			list = append(list, a.invent(s.Items, member, depth+1))
		}
		return list
	}
	object := map[string]any{}
	for name, property := range s.Properties {
		if depth < 8 { // some types contain themselves
			object[name] = a.invent(property, name, depth+1)
		}
	}
	return object
}

// receipt returns a step of a payment.
func (a *inventedAPI) receipt() []byte {
	r := &fsm.DisbursementReceipt{
		Step: 1, Action: "propose", Status: "draft", By: a.text, Proposer: a.text, Title: a.text, Destination: a.text, Asset: "BLOCK",
		Error: a.text, Facts: []fsm.Field{{Name: a.text, Value: a.text}}, Legs: []fsm.ReceiptLeg{{From: a.text, To: a.text}},
	}
	r.Kind = fsm.KindDisbursement
	return strict.Compile(fsm.DisbursementReceipt{}).Append(nil, r)
}

// open returns a page that is drawn from the invented answers.
func (a *inventedAPI) open(path string) *httptest.ResponseRecorder {
	a.reads = nil
	p := New(Config{Name: a.text, Prefix: "/secret", Read: a.read, Clock: func() time.Time { return time.UnixMilli(1_764_000_000_000) }})
	w := httptest.NewRecorder()
	p.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/secret"+path, nil))
	return w
}

// everyPage returns a path for each page, in which every variable has the given value.
func everyPage(value string) (paths []string) {
	for _, row := range pages {
		path := strings.TrimSuffix(row.path, "{$}")
		for strings.Contains(path, "{") {
			begin, end := strings.Index(path, "{"), strings.Index(path, "}")
			path = path[:begin] + url.PathEscape(value) + path[end+1:]
		}
		paths = append(paths, path)
	}
	return append(paths, "/find?q="+url.QueryEscape(value))
}
