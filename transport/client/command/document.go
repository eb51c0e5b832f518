package command

import (
	"fmt"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// draft is the editable form of a command.
type draft struct {
	Command string         `json:"command"`
	Payload jsontext.Value `json:"payload"`
}

// Unsigned encodes a payload into an envelope without signatures. name is the name of
// the command, such as "deposit"; a name that [fsm.CommandNames] does not list panics.
func Unsigned(name string, payload any) envelope.Envelope {
	_, tag, ok := fsm.NewPayload(name)
	if !ok {
		panic(fmt.Sprintf("command: %q is not a command", name))
	}
	return envelope.Envelope{PayloadType: tag.PayloadType(), Payload: strict.Encode(payload)}
}

// Read decodes a draft or an envelope and requires a well-formed command.
func Read(data []byte) (envelope.Envelope, error) {
	var probe struct {
		PayloadType jsontext.Value `json:"payloadType"`
	}
	if err := json.Unmarshal(data, &probe); err != nil {
		return envelope.Envelope{}, fmt.Errorf("neither a draft nor an envelope: %w", err)
	}
	read := readDraft
	if probe.PayloadType != nil {
		read = envelope.Parse
	}
	e, err := read(data)
	if err != nil {
		return envelope.Envelope{}, err
	}
	_, err = Parse(e)
	return e, err
}

func readDraft(data []byte) (envelope.Envelope, error) {
	var d draft
	if err := json.Unmarshal(data, &d, json.RejectUnknownMembers(true)); err != nil {
		return envelope.Envelope{}, fmt.Errorf("draft: %w", err)
	}
	payload, _, ok := fsm.NewPayload(d.Command)
	if !ok {
		return envelope.Envelope{}, fmt.Errorf("draft: %q is not a command: see tallyvault command list", d.Command)
	}
	if err := strict.Decode(d.Payload, payload); err != nil {
		return envelope.Envelope{}, fmt.Errorf("draft: payload: %w", err)
	}
	return Unsigned(d.Command, payload), nil
}

// Draft writes a payload in the editable form.
func Draft(name string, payload any) []byte {
	text, err := json.Marshal(draft{Command: name, Payload: strict.Encode(payload)})
	if err != nil {
		panic(fmt.Sprintf("command: a payload that was just encoded is not JSON: %v", err))
	}
	indented := jsontext.Value(text)
	if err := indented.Indent(jsontext.WithIndent("  ")); err != nil {
		panic(fmt.Sprintf("command: own encoding is not JSON: %v", err))
	}
	return append(indented, '\n')
}
