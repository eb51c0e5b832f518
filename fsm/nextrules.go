//go:build nextrules

package fsm

// The tag nextrules builds a program of the next release, for tests of upgrades: it knows one
// more set of rules, and a command that belongs to it.
var (
	nextRules    = []RulesVersion{{Number: 5, Release: "v1.99.0", commands: []Type{typeNote}}}
	nextCommands = []commandRow{newRow[Note](typeNote, "note", scopeThreshold, textPayload)}
)

const typeNote Type = 199

// Note records a text.
type Note struct {
	ThresholdHeader `doc:"Records a text in the journal."`
	Text            string `json:"text"`
}

func (b *Note) apply(*apply, []string) ([]Field, *Refusal) {
	return []Field{{"text", clip(b.Text)}}, nil
}
