package reference

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	_ "embed" // the page's parts
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

//go:embed page.html
var pageText string

//go:embed style.css
var style string

//go:embed script.js
var script string

// Source is the input of the page.
type Source struct {
	OpenAPI  []byte
	Address  string // URL of the node that serves the page
	Commands []Command
	Receipts []Schema
	Bodies   []string // names of schemas
	Codes    []Code
	Accounts []Account
}

// Account is an account of the ledger, or the form of the names of several.
type Account struct{ Name, Purpose string }

// Command is a command with the schema of its payload.
type Command struct {
	Name, PayloadType, Scope string
	Threshold                bool
	Schema                   string
}

// Schema is a kind of receipt with its schema.
type Schema struct{ Kind, Schema string }

// Code is a refusal code.
type Code struct {
	Code, Cause, Recovery, Runbook string
	Status                         int
}

// Page is the rendered page with the content security policy for serving it.
type Page struct {
	HTML   []byte
	Policy string
}

var pattern = template.Must(template.New("page").Parse(pageText))

// Render renders the page.
func Render(s Source) (Page, error) {
	var d document
	if err := json.Unmarshal(s.OpenAPI, &d); err != nil {
		return Page{}, fmt.Errorf("reading the API's document: %w", err)
	}
	content := view{
		Title: d.Info.Title, About: d.Info.Description, Version: d.Info.Version, Address: s.Address, Codes: s.Codes, Accounts: s.Accounts,
		Style: template.CSS(style), Script: template.JS(script), //nolint:gosec // our own files
	}
	for _, t := range d.tags() {
		content.Groups = append(content.Groups, group{Name: t.Name, About: t.Description, Routes: d.routes(t.Name, s.Address)})
	}
	for _, c := range s.Commands {
		content.Commands = append(content.Commands, schemaView{Command: c, Type: d.named(c.Schema)})
	}
	for _, r := range s.Receipts {
		content.Receipts = append(content.Receipts, schemaView{Kind: r.Kind, Type: d.named(r.Schema)})
	}
	for _, name := range d.others(content) {
		content.Types = append(content.Types, schemaView{Type: d.named(name), Served: slices.Contains(s.Bodies, name)})
	}
	var b bytes.Buffer
	if err := pattern.Execute(&b, content); err != nil {
		return Page{}, fmt.Errorf("rendering the API reference: %w", err)
	}
	return Page{HTML: b.Bytes(), Policy: policy()}, nil
}

// policy allows the style and script of the page, by their hashes, and nothing else.
func policy() string {
	hash := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	return "default-src 'none'; style-src " + hash(style) + "; script-src " + hash(script) +
		"; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

// view is the input of the template.
type view struct {
	Title, About, Version, Address string
	Style                          template.CSS
	Script                         template.JS
	Groups                         []group
	Commands, Receipts, Types      []schemaView
	Codes                          []Code
	Accounts                       []Account
}

type group struct {
	Name, About string
	Routes      []route
}

type route struct {
	ID, Method, Path, Summary, About string
	Token                            string // which callers the route admits
	Parameters                       []row
	Places                           map[string]string // "path", "query" or "header" by the name of a parameter
	Body                             string            // schema of the request body
	Answers                          []answer
	Example                          string
}

type answer struct{ Status, About, Media, Schema string }

// schemaView is a schema, with the command or receipt that it describes.
type schemaView struct {
	Command
	Kind   string
	Type   typed
	Served bool
}

type typed struct {
	Name, About string
	Form        typeText // if the schema is not an object
	Rows        []row
}

func (d *document) named(name string) typed {
	s := d.Components.Schemas[name]
	if s == nil {
		return typed{Name: name}
	}
	t := typed{Name: name, About: s.Description, Rows: rows(s, 0)}
	if len(t.Rows) == 0 {
		t.Form = describe(s)
		t.Form.Pattern = "" // of numbers, which is unreadable
	}
	return t
}

// others returns the names of the schemas that describe neither a payload nor a receipt.
func (d *document) others(v view) []string {
	others := maps.Clone(d.Components.Schemas)
	for _, c := range slices.Concat(v.Commands, v.Receipts) {
		delete(others, c.Type.Name)
	}
	return slices.Sorted(maps.Keys(others))
}

// tags returns the tags that routes use: first the described ones in the order of the
// document, then all others.
func (d *document) tags() []tag {
	used := map[string]bool{}
	for _, path := range d.Paths {
		for _, op := range path {
			for _, name := range op.Tags {
				used[name] = true
			}
		}
	}
	var out []tag
	for _, t := range d.Tags {
		if used[t.Name] {
			out = append(out, t)
		}
		delete(used, t.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(used)) {
		out = append(out, tag{Name: name})
	}
	return out
}

// methods is the order in which the operations of a path are shown.
var methods = []string{"get", "post", "put", "delete"}

func (d *document) routes(tag, address string) []route {
	var out []route
	for _, path := range slices.Sorted(maps.Keys(d.Paths)) {
		for _, method := range methods {
			op, ok := d.Paths[path][method]
			if ok && slices.Contains(op.Tags, tag) {
				out = append(out, routeOf(method, path, op, address))
			}
		}
	}
	return out
}

func routeOf(method, path string, op operation, address string) route {
	r := route{
		ID: op.OperationID, Method: strings.ToUpper(method), Path: path, Summary: op.Summary, About: op.Description,
		Token: access(op.Security), Places: map[string]string{},
	}
	for _, p := range op.Parameters {
		one := row{Name: p.Name, About: cmp.Or(p.Description, p.Schema.Description), Type: describe(&p.Schema), Required: p.Required}
		if p.Schema.Default != nil {
			one.Default = fmt.Sprint(p.Schema.Default)
		}
		r.Parameters, r.Places[p.Name] = append(r.Parameters, one), p.In
	}
	if op.RequestBody != nil {
		for _, m := range op.RequestBody.Content {
			r.Body = strings.TrimPrefix(m.Schema.Ref, components)
		}
	}
	for _, status := range slices.Sorted(maps.Keys(op.Responses)) {
		response := op.Responses[status]
		for _, name := range slices.Sorted(maps.Keys(response.Content)) {
			schema := strings.TrimPrefix(response.Content[name].Schema.Ref, components)
			r.Answers = append(r.Answers, answer{status, response.Description, name, schema})
		}
	}
	r.Example = example(r, op, address)
	return r
}

// access returns who may call a route, according to its security requirements.
func access(security []map[string][]string) string {
	free := len(security) == 0 || slices.ContainsFunc(security, func(s map[string][]string) bool { return len(s) == 0 })
	token := slices.ContainsFunc(security, func(s map[string][]string) bool { return len(s) > 0 })
	switch {
	case free && token:
		return "partly public"
	case free:
		return "public"
	}
	return "token"
}

var inPath = regexp.MustCompile(`\{([a-z_]+)\}`)

// example returns a shell command that calls the route.
func example(r route, op operation, address string) string {
	var b strings.Builder
	b.WriteString("curl")
	if slices.ContainsFunc(r.Answers, func(a answer) bool { return a.Media == "text/event-stream" }) {
		b.WriteString(" -N") // shows events without delay
	}
	if r.Token != "public" {
		b.WriteString(` -H "Authorization: Bearer $(tallyvault token)" \` + "\n    ")
	}
	if r.Method == http.MethodPost && op.RequestBody == nil {
		b.WriteString(" -X POST")
	}
	if op.RequestBody != nil {
		for media := range op.RequestBody.Content {
			b.WriteString(" -H 'Content-Type: " + media + `' --data-binary ` + bodyData(r.Body, media) + " \\\n    ")
		}
	}
	url := address + inPath.ReplaceAllStringFunc(r.Path, func(p string) string { return variable(strings.Trim(p, "{}")) })
	sign := "?"
	for _, p := range op.Parameters {
		if p.In == "query" && p.isNeeded() {
			url, sign = url+sign+p.Name+"="+variable(p.Name), "&"
		}
	}
	return b.String() + ` "` + url + `"`
}

func variable(parameter string) string { return "${" + strings.ToUpper(parameter) + "}" }

// bodyData is the request body in the example: a file, or a command within another object.
func bodyData(schema, media string) string {
	switch {
	case strings.HasSuffix(media, "ndjson"):
		return "@commands.ndjson"
	case strings.HasPrefix(media, "text/plain"):
		return "@request.txt"
	case schema == "TrialRequest":
		return `"{\"commands\": [$(cat multisig.json)]}"`
	case schema == "Posting":
		return `"{\"envelope\": $(cat command.json)}"`
	}
	return "@command.json"
}
