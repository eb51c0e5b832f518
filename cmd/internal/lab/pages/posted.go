package pages

import (
	"regexp"
	"slices"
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

// Approval returns the step of runbooks/approve.md that follows an example, or "" if the page shows that step itself
// or the output reports no waiting command.
func Approval(e Example, output string) string {
	m := nextApproval.FindStringSubmatch(output)
	if !e.Unapproved || m == nil {
		return ""
	}
	return m[0] + " --key ben.key"
}

// markUnapproved marks each posting command unless the next command of its section handles the posted one.
func markUnapproved(all []Example) {
	for i, e := range all {
		if e.Inline || !slices.Contains(strings.Fields(e.Command()), "--post") {
			continue
		}
		later := all[i+1:]
		next := slices.IndexFunc(later, func(l Example) bool { return !l.Inline && l.Heading == e.Heading })
		all[i].Unapproved = next < 0 || !strings.HasPrefix(later[next].Text, "tallyvault command ")
	}
}
