//go:build system

package scripts

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
)

const (
	bootstrapPage = "runbooks/genesis.md"
	startNode     = "sudo systemctl enable --now tallyvault"
)

// standIns replaces sudo, and enters the passphrase of the admins. The other keys must not see that variable, because it
// would encrypt them too.
const standIns = `
sudo() {
	if [ "$1" = -u ]; then shift 2; fi
	command "$@"
}
tallyvault() {
	case "$*" in
	*'--role oracle'* | *'--role auditor'* | *'--role provider'*) command tallyvault "$@" ;;
	*) TALLYVAULT_PASSPHRASE=secret command tallyvault "$@" ;;
	esac
}`

// TestBootstrapRuns types the bootstrap procedure for three operators, three admins and three oracles, on hosts that are
// prepared as runbooks/install.md says. They share one working directory, which stands for the files that they exchange.
func TestBootstrapRuns(t *testing.T) {
	t.Parallel()
	newReader(t, "curl").bootstrap()
}

// bootstrap types the whole page, and returns the names of the operators' hosts.
func (r *reader) bootstrap() (operators []*strings.Replacer) {
	t := r.t
	r.must(standIns)
	operators = []*strings.Replacer{r.prepareHost("a", 1), r.prepareHost("b", 2), r.prepareHost("c", 3)}
	examples, err := pages.Read(repository, bootstrapPage)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range slices.DeleteFunc(examples, func(e pages.Example) bool { return e.Inline }) {
		if serviceFiles.MatchString(e.Text) && !strings.HasPrefix(e.Text, "sudo ") {
			t.Errorf("%s\n\tuses the files of the service without sudo", e)
		}
		for _, names := range peopleWhoType(e, operators) {
			r.enterAs(names, e)
		}
	}
	r.checkLatestProtocolVersion()
	return operators
}

// serviceFiles matches the directories that an operator's own account may not use.
var serviceFiles = regexp.MustCompile(`/(var/lib|etc)/tallyvault`)

// peopleWhoType returns, for each person who runs a command, the replacement of the page's names by that person's own.
func peopleWhoType(e pages.Example, operators []*strings.Replacer) []*strings.Replacer {
	switch {
	case strings.HasPrefix(e.Text, "sudo "), strings.HasPrefix(e.Text, "curl "):
		return operators
	case strings.Contains(e.Text, "--role admin"), strings.HasPrefix(e.Text, "tallyvault use "):
		return inPlaceOf("ann", "ann", "ben", "cleo")
	case strings.Contains(e.Text, "--role oracle"):
		return inPlaceOf("olga", "olga", "omar", "oda")
	}
	return []*strings.Replacer{strings.NewReplacer()}
}

func inPlaceOf(shown string, people ...string) []*strings.Replacer {
	var all []*strings.Replacer
	for _, name := range people {
		all = append(all, strings.NewReplacer(shown, name))
	}
	return all
}

// prepareHost creates the directories and the settings of one node. It returns the names of that host.
func (r *reader) prepareHost(letter string, number int) *strings.Replacer {
	r.t.Helper()
	root := pageHome + "/host-" + letter
	names := strings.NewReplacer(
		"node-a", "node-"+letter, "signed-a", "signed-"+letter,
		"/var/lib/tallyvault", root+"/data", "/etc/tallyvault", root+"/etc",
		"a.example.org:7100", fmt.Sprintf("%s:710%d", pageHost, number),
		"a.example.org:7200", fmt.Sprintf("%s:720%d", pageHost, number),
		":9401", fmt.Sprintf(":940%d", number))
	settings := r.settingsOnPage("runbooks/install.md", "/etc/tallyvault/node.yaml")
	r.must(names.Replace("mkdir -p /etc/tallyvault && mkdir -m 0700 /var/lib/tallyvault"))
	r.must(names.Replace("cat > /etc/tallyvault/node.yaml <<'END'\n" + settings + "ops-addr: 127.0.0.1:9401\nEND"))
	return names
}

// settingsOnPage returns the first block after the place where a page names a file.
func (r *reader) settingsOnPage(page, file string) string {
	r.t.Helper()
	block := r.findInFile(page, "(?s)`"+regexp.QuoteMeta(file)+"`.*?```\\w*\n(.*?) *```")
	return regexp.MustCompile(`(?m)^ +`).ReplaceAllString(block, "") // a block in a list is indented
}

// commandOfUnit returns what systemd runs for a service.
func (r *reader) commandOfUnit(service string) string {
	r.t.Helper()
	return r.findInFile("deploy/systemd/"+service+".service", `(?m)^ExecStart=\S*/(tallyvault .*)$`)
}

// findInFile returns the group of a regular expression in a file of the repository.
func (r *reader) findInFile(path, expression string) string {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, path))
	if err != nil {
		r.t.Fatal(err)
	}
	found := regexp.MustCompile(expression).FindSubmatch(text)
	if found == nil {
		r.t.Fatalf("%s does not match %q", path, expression)
	}
	return string(found[1])
}

// enterAs types a command with one person's names. It starts a node as its unit would, and approves a posted
// command if the page leaves that to a link.
func (r *reader) enterAs(names *strings.Replacer, e pages.Example) {
	r.t.Helper()
	c := pages.Console{Typed: e.Text}
	if e.Console != nil {
		c = *e.Console
	}
	if c.Typed == startNode {
		c.Typed = r.commandOfUnit("tallyvault")
	}
	c.Typed, c.Output = names.Replace(c.Typed), names.Replace(c.Output)
	e.Console = &c
	before := len(r.transcript)
	r.enter(e)
	if approval := pages.Approval(e, r.transcript[before:]); approval != "" {
		r.log(approval, r.must(approval))
	}
}

// checkLatestProtocolVersion checks that the page leaves no version to activate, also after a release adds one.
func (r *reader) checkLatestProtocolVersion() {
	r.t.Helper()
	out := r.must("tallyvault rules show --json")
	var versions struct {
		Active int `json:"active"`
		Nodes  []struct {
			Known int `json:"known"`
		} `json:"nodes"`
	}
	if err := json.Unmarshal([]byte(out), &versions); err != nil {
		r.t.Fatalf("%v\n%s", err, out)
	}
	if len(versions.Nodes) != 3 || versions.Active != versions.Nodes[0].Known {
		r.t.Errorf("want three nodes at the latest protocol version that they know, got\n%s", out)
	}
}
