package explorer

import (
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// concern is a condition with all objects that have it.
type concern struct {
	api.Condition
	Objects []string
	Others  []api.Condition // whose sentences say something else than the first one
	Link    string          // the page of the object, or ""
	Until   int64           // when it ends without anybody, or 0
}

// Concerns joins the conditions of one kind, so that three full disks take one row.
func (f frame) Concerns(list []api.Condition) (out []concern) {
	rows := map[string]int{}
	for _, c := range list {
		i, known := rows[c.Condition]
		if !known {
			rows[c.Condition] = len(out)
			out = append(out, concern{Condition: c, Objects: []string{c.Object}})
			continue
		}
		row := &out[i]
		if row.Who != c.Who {
			row.Who, row.WhoName = "", "" // several can act
		}
		if alike(row.Condition, c) {
			row.Objects = append(row.Objects, c.Object)
		} else {
			row.Others = append(row.Others, c)
		}
	}
	for i := range out {
		if c := &out[i]; len(c.Objects) > 1 {
			c.Sentence += " The same is true of " + phrase.List(c.Objects[1:], "and") + "."
		}
	}
	return out
}

// alike reports whether two conditions differ only in their objects, and name them.
func alike(a, b api.Condition) bool {
	plain := func(c api.Condition, text string) string { return strings.ReplaceAll(text, c.Object, "\x00") }
	return strings.Contains(a.Sentence, a.Object) && plain(a, a.Sentence) == plain(b, b.Sentence) && a.Command == b.Command && a.Actor == b.Actor
}
