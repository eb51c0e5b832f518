package pages

import (
	"regexp"
	"strings"
)

var nextApproval = regexp.MustCompile(`tallyvault command approve ([0-9a-f]+)`)

// Posted keeps the id of the last command that an example posted, as the reader of a page does.
type Posted struct{ id string }

// Scan takes the id from the output of an example, if it names one.
func (p *Posted) Scan(output string) {
	if m := nextApproval.FindStringSubmatch(output); m != nil {
		p.id = m[1]
	}
}

// Fill replaces the placeholder in "command approve ID", once a command was posted.
func (p *Posted) Fill(command string) string {
	if p.id == "" {
		return command
	}
	return strings.Replace(command, "command approve ID", "command approve "+p.id, 1)
}
