package words

import (
	"strings"
)

// Rows are remarks on the rows of a person's file. A page shows them as a table.
type Rows struct {
	Title string
	Open  bool // the person must correct or decide them
	List  []Row
}

// Row is the remark on one row.
type Row struct {
	Line    int    // 0 if it is unknown, or if the remark concerns no single line
	Subject string // optional, such as the movement of a bank
	Text    string
	Details []string // lines below the text
	Steps   []Step
}

// Step is a thing that a person can do next.
type Step struct {
	Text    string // such as the condition under which the command is right
	Command string // optional
}

// String returns the step as a terminal shows it.
func (s Step) String() string { return strings.TrimSpace(s.Text + " " + s.Command) }
