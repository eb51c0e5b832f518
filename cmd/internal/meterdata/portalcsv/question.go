package portalcsv

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Question is a decision that the file leaves open. The reader stops, because a wrong guess
// would change sums or times.
type Question struct {
	Problem string
	Answers []string // options of the command, each with a value
}

func (q *Question) Error() string {
	return fmt.Sprintf("%s: answer with %s", q.Problem, strings.Join(q.Answers, " or "))
}

// mostNames of columns are listed in a message.
const mostNames = 12

// quoteNames formats the names of columns for a message and shortens a long list.
func quoteNames(names []string) string {
	if len(names) > mostNames {
		return fmt.Sprintf("%.40q and %d more", names[:mostNames], len(names)-mostNames)
	}
	return fmt.Sprintf("%.40q", names)
}

// flag formats an option with a value that the shell keeps as one word.
func flag(name, value string) string { return "--" + name + " " + phrase.Quote(value) }
