package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/schema"
)

// foreign lists the pages whose JSON does not belong to the API, with the tests that cover it.
var foreign = map[string]string{
	"deploy/examples/python/README.md": "input of the gateway; its own tests read it",
	"deploy/examples/nodejs/README.md": "the same",
}

// watchEvent is the word after the fence of an event of watch, which has no schema. TestDemoOfAFund reads its members.
const watchEvent = "WatchEvent"

// JSON on a page, and the JSON files of the examples, must be valid under their schemas.
func TestDocumentedJSONIsValid(t *testing.T) {
	checked := 0
	for _, e := range examples(t) {
		if !e.JSON || foreign[e.Page] != "" || e.Schema == watchEvent {
			continue
		}
		if filepath.Ext(e.Schema) == ".json" {
			checkCopy(t, e)
			continue
		}
		name := e.Schema
		if name == "" {
			name = schemaOf([]byte(e.Text))
		}
		if name == "" {
			t.Errorf("%s\n\tis no envelope, receipt or problem. Name its schema after the fence (```json Meters; see deploy/schemas), or add the page to foreign (docs_json_test.go)", e)
			continue
		}
		checked++
		if err := valid(t, name, []byte(e.Text)); err != nil {
			t.Errorf("%s\n\tis not a %s: %v", e, name, err)
		}
	}
	files, err := filepath.Glob(repository + "/deploy/examples/**/*.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if name := schemaOf(text); name != "" {
			checked++
			if err := valid(t, name, text); err != nil {
				t.Errorf("%s is not a %s: %v", file, name, err)
			}
		}
	}
	if checked == 0 {
		t.Error("found no JSON; deploy/examples/vectors has some")
	}
}

// checkCopy compares JSON on a page with the file of deploy/examples that its fence names.
func checkCopy(t *testing.T, e pages.Example) {
	t.Helper()
	lines, file := read(t, filepath.Join(repository, "deploy/examples", e.Schema))
	if e.Text+"\n" != strings.Join(lines, "\n") {
		t.Errorf("%s:%d differs from %s: copy that file into the page", e.Page, e.Line, file)
	}
}

// schemaOf recognises the schema of a JSON text by its members.
func schemaOf(text []byte) string {
	var has struct {
		PayloadType string          `json:"payloadType"`
		Kind        string          `json:"kind"`
		Entry       json.RawMessage `json:"entry"`
		Code        string          `json:"code"`
		Recovery    string          `json:"recovery"`
		Runbook     string          `json:"runbook"`
	}
	if err := json.Unmarshal(text, &has); err != nil {
		return ""
	}
	switch {
	case has.PayloadType != "":
		return "Envelope"
	case has.Kind != "" && has.Entry != nil:
		return schema.ReceiptName(has.Kind)
	case has.Code != "" && has.Recovery != "" && has.Runbook != "":
		return "Problem"
	}
	return ""
}

// valid checks a text against a committed schema, and the payload of an envelope against its own.
func valid(t *testing.T, name string, text []byte) error {
	t.Helper()
	c := jsonschema.NewCompiler()
	s, err := c.Compile(filepath.Join(repository, "deploy/schemas", name+".json"))
	if err != nil {
		return err
	}
	v, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err == nil {
		err = s.Validate(v)
	}
	if err != nil || name != "Envelope" {
		return err
	}
	envelope := v.(map[string]any)
	for _, f := range fsm.CommandSpecs() {
		if envelope["payloadType"] == f.PayloadType {
			payload, err := base64.StdEncoding.DecodeString(strings.TrimSpace(envelope["payload"].(string)))
			if err != nil {
				return err
			}
			return valid(t, schema.PayloadName(f.Name), payload)
		}
	}
	return nil // genesis and similar payloads have no schema
}

// The payloads of the good test vectors must be valid under their schemas.
func TestVectorsFollowTheirSchemas(t *testing.T) {
	text, err := os.ReadFile(repository + "/deploy/examples/vectors/commands.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors struct {
		Good []struct {
			Name        string
			PayloadType string `json:"payload_type"`
			Payload     string
		}
	}
	if err := json.Unmarshal(text, &vectors); err != nil {
		t.Fatal(err)
	}
	if len(vectors.Good) < 5 {
		t.Errorf("%d good vectors", len(vectors.Good))
	}
	for _, v := range vectors.Good {
		for _, f := range fsm.CommandSpecs() {
			if f.PayloadType == v.PayloadType {
				if err := valid(t, schema.PayloadName(f.Name), []byte(v.Payload)); err != nil {
					t.Errorf("%s: %v", v.Name, err)
				}
			}
		}
	}
}
