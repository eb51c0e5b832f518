package desk

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/tallyvault/tallyvault/transport/api"
)

// maxForm bounds a form with its sheet, in bytes.
const maxForm = 65 << 20

// A verb is a command line that a form can run.
type verb struct {
	title    string
	words    string // with the flags that never change
	fields   string // of the form, each for the flag of its name
	sheet    bool   // the argument is the file of the form, not its object
	download string // the ending of the file that it writes, if it signs nothing
	rows     bool   // it takes --rows-per-command
}

// verbs lists the commands that a browser can run, by button value. The templates of package explorer have the forms.
var verbs = map[string]verb{
	"vote-for":     {title: "Vote for a payment", words: "treasury vote --verdict=approve"},
	"vote-against": {title: "Vote against a payment", words: "treasury vote --verdict=reject"},
	"open-vote":    {title: "Open the vote on a payment", words: "treasury open"},
	"confirm":      {title: "Confirm a payment", words: "treasury execute"},
	"veto":         {title: "Stop a payment", words: "treasury veto", fields: "reason"},
	"rollback":     {title: "Take a payment back", words: "treasury rollback --post", fields: "reason"},

	"approve":      {title: "Approve a command", words: "command approve"},
	"decline":      {title: "Decline a command", words: "command decline", fields: "reason"},
	"veto-command": {title: "Stop a command", words: "command veto", fields: "reason"},

	"uphold":      {title: "Uphold a dispute", words: "dispute resolve --uphold --post", fields: "note"},
	"uphold-part": {title: "Uphold a part of a dispute", words: "dispute resolve --post", fields: "note upheld"},
	"dismiss":     {title: "Dismiss a dispute", words: "dispute resolve --dismiss --post", fields: "note"},
	"agree":       {title: "Agree with a dispute", words: "dispute agree"},

	"xlsx":          {title: "Download a sheet", words: "claim sheet", download: ".xlsx"},
	"csv":           {title: "Download a sheet", words: "claim sheet", download: ".csv"},
	"sign-sheet":    {title: "Sign the verdicts of a sheet", words: "claim sign", sheet: true, rows: true},
	"approve-claim": {title: "Repeat the verdicts of a claim", words: "claim approve", rows: true},
	"contest-sheet": {title: "Contest the rows of a sheet", words: "claim contest", fields: "note", sheet: true, rows: true},
	"decide-sheet":  {title: "Decide the contests of a sheet", words: "claim decide --post", fields: "note", sheet: true, rows: true},
	"correct-sheet": {title: "Correct the rows of a sheet", words: "claim correct --post", fields: "note", sheet: true, rows: true},
}

// A Line is a command line without the flags for the cluster and the key.
type Line struct {
	Words    []string // the verb and its flags
	Argument string   // from a page, and so perhaps from a node: it must never count as a flag
	Rows     bool     // the verb takes --rows-per-command
}

// A form is a request to begin an action.
type form struct {
	verb          verb
	token, object string
	flags         []string
	sheet         []byte
	sheetName     string
}

func readForm(r *http.Request) (form, *api.Problem) {
	v, known := verbs[r.PostFormValue("verb")]
	f := form{verb: v, token: r.PostFormValue("token"), object: r.PostFormValue("object")}
	refuse := func(cause string) (form, *api.Problem) {
		return f, &api.Problem{Status: http.StatusBadRequest, Cause: cause, Recovery: "Nothing was signed. Go back, and fill in the form."}
	}
	if !known || f.object == "" {
		return refuse("The form names no action.")
	}
	for name := range strings.FieldsSeq(v.fields) {
		value := strings.TrimSpace(r.PostFormValue(name))
		if value == "" && name != "note" {
			return refuse(map[string]string{"reason": "The reason is missing.", "upheld": "The number of units is missing."}[name])
		}
		f.flags = append(f.flags, "--"+name+"="+value)
	}
	if !v.sheet {
		return f, nil
	}
	file, head, err := r.FormFile("sheet")
	if err == nil {
		defer file.Close()
		f.sheetName = head.Filename
		f.sheet, err = io.ReadAll(file)
	}
	if err != nil {
		return refuse("No sheet was chosen.")
	}
	return f, nil
}

// id is the same for the same content from the same page. A download can be repeated.
func (f form) id() string {
	if f.verb.download != "" {
		return rand.Text()
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %x", append([]string{f.token, f.verb.words, f.object}, f.flags...), sha256.Sum256(f.sheet)))
	return fmt.Sprintf("%x", sum[:16])
}

// fileName is the name of a download.
func (f form) fileName() string { return strings.ReplaceAll(f.object, "/", "-") + f.verb.download }

// line returns the command line. path is the file of the sheet that it reads or writes.
func (f form) line(path string) Line {
	l := Line{Words: append(strings.Fields(f.verb.words), f.flags...), Argument: f.object, Rows: f.verb.rows}
	if f.verb.sheet {
		l.Argument = path
	} else if f.verb.download != "" {
		l.Words = append(l.Words, "--out="+path)
	}
	return l
}
