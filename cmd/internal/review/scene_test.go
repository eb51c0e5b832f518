package review

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

var update = flag.Bool("update", false, "write the present findings into the scenes in testdata")

const dashes = "----"

// TestScenes plays the scripts in testdata, each on a new committee without node processes. A script is a list of
// scenes. A scene has some lines, four dashes, and its findings up to an empty line. # begins a comment.
//
//	do admins deposit account=payer/city amount=420000 reference=B1
//	review ann deposit account=payer/city amount=420000 reference=B2
//	----
//	CAUTION: Is this the same money? ...
//
// The lines are:
//
//	rules N                  only first: the protocol version, instead of the newest
//	wait SPAN                moves the clock in one tick
//	epochs N                 lets so many epochs begin
//	do WHO COMMAND ARGS      the rules must accept it; "admins" are ann and ben
//	draft WHO COMMAND ARGS   only builds it, for a later line
//	post WHO COMMAND ARGS    puts it into the inbox
//	review WHO COMMAND ARGS  adds it to the scene's run, which is reviewed at the dashes, and never applied
//	pipe WHO COMMAND ARGS    likewise, and the scene also has the remarks and the values in force
//	screen WHO COMMAND ARGS  likewise, and the scene has the whole review of a terminal
//	headline WHO COMMAND ARGS  likewise, and the scene has only the headline of that review
//	goals WHO COMMAND ARGS   likewise, for findings that depend on the goal of a run; see [stage.reviewForAllGoals]
//
// These faults last until the dashes:
//
//	answer CODE PATH...      the node refuses all requests whose paths begin so
//	down NODE...             it reports other nodes as unreachable
//	offline                  the signers ask no node
//
// [stage.payloadOf] describes the arguments, and [found] the committee. Each run is reviewed as its author, as a later
// signer and from a file, for a pipe and for a screen. The test fails if their findings differ.
func TestScenes(t *testing.T) {
	theatre := newTheatre(t)
	for path, script := range scripts(t) {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			got := theatre.play(t, script)
			switch {
			case got == script:
			case *update:
				if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
					t.Fatal(err)
				}
			default:
				t.Errorf("the findings have changed: run this test with -update, and read the diff\n%s", diff.Diff(path, []byte(script), "now", []byte(got)))
			}
		})
	}
}

// A check without a scene could differ between the signers, or be lost, and no test would notice.
func TestEachCheckHasAScene(t *testing.T) {
	scene := regexp.MustCompile(`(?m)((?:^(?:review|pipe|screen) .*\n)+)` + dashes + `\n((?:.+\n)+)`)
	shown := map[string]bool{}
	for _, script := range scripts(t) {
		for _, parts := range scene.FindAllStringSubmatch(script, -1) {
			names := words.Each(slices.Collect(strings.Lines(parts[1])), func(line string) string { return strings.Fields(line)[2] })
			if len(slices.Compact(names)) == 1 && parts[2] != noFindings && !strings.Contains(parts[2], "NOT COMPARED") {
				shown[names[0]] = true
			}
		}
	}
	for kind, row := range rows {
		if (row.cautions != nil || row.guard != nil) && !shown[kind.String()] {
			t.Errorf("no scene in testdata shows a finding for %s", kind)
		}
	}
}

// scripts returns the text of each script, by its path.
func scripts(t *testing.T) map[string]string {
	all := map[string]string{}
	for _, path := range must(filepath.Glob("testdata/*.txt")) {
		all[path] = string(must(os.ReadFile(path)))
	}
	if len(all) == 0 {
		t.Fatal("testdata has no scripts")
	}
	return all
}

// play returns a script with the findings that its scenes have now.
func (th theatre) play(t *testing.T, script string) string {
	s := th.begin(t)
	var out strings.Builder
	inFindings := false
	for line := range strings.Lines(script) {
		text := strings.TrimSpace(line)
		if inFindings = inFindings && line != "\n"; inFindings {
			continue
		}
		out.WriteString(line)
		switch {
		case text == dashes:
			out.WriteString(s.reviewRun())
			inFindings = true
		case text != "" && !strings.HasPrefix(text, "#"):
			s.act(text)
		}
	}
	if len(s.run) > 0 {
		t.Fatalf("no dashes follow %q", s.line)
	}
	return out.String()
}

const noFindings = "no findings\n"

// A route is a way by which a run reaches a signer.
type route struct {
	name     string
	request  Request
	inInbox  bool
	signed   bool // by all, so that only the guard runs
	commands []envelope.Envelope
}

// routesOf returns the routes of the run, the later signer's last.
func (s *stage) routesOf() []route {
	author := []envelope.KeyID{idOf(s.author)}
	if must(command.Parse(s.run[0])).Header() != nil {
		return []route{
			{name: "its author", request: Request{Goal: ToSubmit, Author: true, Keys: author}, commands: s.run},
			{name: "a signer of its file", request: Request{Goal: ToFile, Keys: author}, commands: s.run},
			{name: "a signer who sends its file", request: Request{Goal: ToSubmit, Keys: author}, commands: s.run},
		}
	}
	second := []envelope.KeyID{idOf("ben")}
	signed := words.Each(s.run, func(e envelope.Envelope) envelope.Envelope { return signedBy(e, s.author) })
	return []route{
		{name: "its author", request: Request{Goal: ToPost, Author: true, Keys: author}, commands: s.run},
		{name: "a signer of its file", request: Request{Goal: ToFile, Keys: second}, commands: signed},
		{name: "a later signer", request: Request{Goal: ToPost, Keys: second}, commands: signed, inInbox: true},
	}
}

// A seen is what one signer gets to see of a run.
type seen struct {
	findings []Finding
	screens  []screen.Review
	inForce  string // without its cautions, which are among the findings
}

// reviewRun ends a scene, and returns its findings.
func (s *stage) reviewRun() string {
	s.t.Helper()
	if len(s.run) == 0 {
		s.t.Fatalf("the scene of %q reviews nothing", s.line)
	}
	review := s.reviewOnAllRoutes
	if s.verb == "goals" {
		review = s.reviewForAllGoals
	}
	text := review()
	s.run = nil
	s.repair()
	return s.withNames(regexp.MustCompile(`\s*\n\n+`).ReplaceAllString(text, "\n"))
}

// reviewOnAllRoutes compares the findings of all routes. It returns the author's, or the last signer's screen.
func (s *stage) reviewOnAllRoutes() string {
	s.t.Helper()
	routes := s.routesOf()
	piped := words.Each(routes, func(r route) seen { return s.review(r, false) })
	shown := words.Each(routes, func(r route) seen { return s.review(r, true) })
	for _, all := range [][]seen{piped, shown} {
		for i, other := range all {
			if want, got := all[0].gist(), other.gist(); !slices.Equal(want, got) {
				s.t.Errorf("%s:\n%s gets %q\n%s gets %q", s.line, routes[0].name, want, routes[i].name, got)
			}
		}
	}
	text := piped[0].String()
	switch s.verb {
	case "pipe":
		text += piped[0].inForce
	case "screen":
		text = screen.Join(shown[len(shown)-1].screens).Terminal(false)
		s.checkLength(text)
	case "headline":
		text = screen.Join(shown[len(shown)-1].screens).Headline + "\n"
	}
	return text
}

// checkLength bounds the reviews that have many facts to choose from.
func (s *stage) checkLength(review string) {
	const mostWords = 120
	bounded := []fsm.Type{fsm.TypeSetMarket, fsm.TypeRevokeKey, fsm.TypeRevokePrincipalKey}
	if n := len(strings.Fields(review)); n > mostWords && slices.Contains(bounded, must(command.Parse(s.run[0])).Type) {
		s.t.Errorf("%s: the review has %d words, want at most %d", s.line, n, mostWords)
	}
}

// onStage gives a request the node, the genesis and the time of the stage.
func (s *stage) onStage(q Request) Request {
	q.VerifyBundle, q.Words = s.verifyBundle, words.Describer{Genesis: s.genesis, Now: s.now}
	if !s.offline {
		q.Node = s.client
	}
	return q
}

// review checks the commands of each kind, as package signing does.
func (s *stage) review(r route, onScreen bool) (all seen) {
	s.t.Helper()
	if r.inInbox {
		defer s.withPosted(r.commands)()
	}
	q := s.onStage(r.request)
	q.OnScreen, q.Words.Terminal = onScreen, onScreen
	check := Check
	if r.signed {
		check = Guard
	}
	for _, kind := range words.GroupBy(r.commands, func(e envelope.Envelope) string { return e.PayloadType }) {
		q.Commands = kind
		report, err := check(s.t.Context(), q)
		all.findings = append(all.findings, report.Findings...)
		if doomed, is := errors.AsType[*Doomed](err); is {
			all.findings = append(all.findings, doomed.Reasons...)
		} else if err != nil {
			all.findings = append(all.findings, Finding{Text: "it fails: " + strings.ReplaceAll(err.Error(), s.url, "node-a")})
		}
		cautions, rest := screen.SplitWarnings(report.InForce)
		all.inForce += rest
		for _, w := range cautions {
			all.findings = append(all.findings, Finding{Level: Caution, Text: w.Text})
		}
		all.screens = append(all.screens, report.Screen...)
		q.Earlier = append(q.Earlier, kind...)
	}
	return all
}

// consequence matches the words with which a refusal says what it means on a route.
var consequence = regexp.MustCompile(`^the cluster would refuse this now(\. With your signature [^:]*)?: ` +
	`|^the posted commands must take effect first .*? Until then: ` +
	`| (first|before the last admin approves this command)$`)

// gist returns the findings in order, without what depends on the route: a refusal or a hold stops only some signers,
// and warns the others.
func (s seen) gist() []string {
	gist := words.Each(s.findings, func(f Finding) string {
		f.Text = consequence.ReplaceAllString(f.Text, "")
		if milder, stops := map[Level]Level{Stop: Warning, Hold: Caution}[f.Level]; stops {
			f.Level = milder
		}
		return f.String()
	})
	for line := range strings.Lines(s.inForce) {
		if strings.Contains(line, "NOT COMPARED") {
			gist = append(gist, line)
		}
	}
	slices.Sort(gist)
	return gist
}

func (s seen) String() string {
	if len(s.findings) == 0 {
		return noFindings
	}
	marks := map[Level]string{Note: "note: ", Stop: "STOP: ", Hold: "HOLD: "}
	var text strings.Builder
	for _, f := range s.findings {
		if f.Row > 0 {
			f.Text = f.at(rowNumber)
		}
		fmt.Fprintf(&text, "%s%s\n", marks[f.Level], strings.TrimRight(f.String(), "\n"))
	}
	return text.String()
}

// act runs a line of a script.
func (s *stage) act(line string) {
	s.t.Helper()
	s.line = line
	verb, rest, _ := strings.Cut(line, " ")
	if verb == "rules" {
		s.found(uint32(s.number(rest)))
		return
	}
	if s.node == nil {
		s.found(fsm.NewestRules().Number)
	}
	who, text, _ := strings.Cut(rest, " ")
	switch verb {
	case "wait":
		s.tick(s.span(rest))
	case "epochs":
		s.passEpochs(s.number(rest))
	case "do":
		s.do(who, s.unsigned(who, text))
	case "draft":
		s.unsigned(who, text)
	case "post":
		s.post(who, s.unsigned(who, text))
	case "answer":
		for path := range strings.FieldsSeq(text) {
			s.server.Change(func() { s.server.Refusals[path] = fsm.Code(who) })
		}
	case "down":
		s.server.Change(func() { s.server.Down = strings.Fields(rest) })
	case "offline":
		s.offline = true
	case "review", "pipe", "screen", "headline", "goals":
		s.author, s.verb = who, verb
		s.run = append(s.run, s.unsigned(who, text))
	default:
		s.t.Fatalf("%s: unknown verb", line)
	}
}
