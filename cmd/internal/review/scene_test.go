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
//	post WHO COMMAND ARGS    puts it into the inbox
//	review WHO COMMAND ARGS  adds it to the scene's run, which is reviewed at the dashes, and never applied
//	screen WHO COMMAND ARGS  likewise, and the scene has the whole review of a terminal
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
}

// reviewRun reviews the run on all routes. It returns the author's findings, or the last signer's screen.
func (s *stage) reviewRun() string {
	s.t.Helper()
	if len(s.run) == 0 {
		s.t.Fatalf("the scene of %q reviews nothing", s.line)
	}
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
	if s.onScreen {
		text = screen.Join(shown[len(shown)-1].screens).Terminal(false)
	}
	s.run, s.onScreen = nil, false
	return s.withNames(regexp.MustCompile(`\s*\n\n+`).ReplaceAllString(text, "\n"))
}

// review checks the commands of each kind, as package signing does.
func (s *stage) review(r route, onScreen bool) (all seen) {
	s.t.Helper()
	if r.inInbox {
		defer s.withPosted(r.commands)()
	}
	q := r.request
	q.Node, q.VerifyBundle, q.OnScreen = s.client, s.verifyBundle, onScreen
	q.Words = words.Describer{Genesis: s.genesis, Now: s.now, Terminal: onScreen}
	for _, kind := range words.GroupBy(r.commands, func(e envelope.Envelope) string { return e.PayloadType }) {
		q.Commands = kind
		report, err := Check(s.t.Context(), q)
		all.findings = append(all.findings, report.Findings...)
		if doomed, is := errors.AsType[*Doomed](err); is {
			all.findings = append(all.findings, doomed.Reasons...)
		} else if err != nil {
			s.t.Fatalf("%s: %v", s.line, err)
		}
		cautions, _ := screen.SplitWarnings(report.InForce)
		for _, w := range cautions {
			all.findings = append(all.findings, Finding{Level: Caution, Text: w.Text})
		}
		all.screens = append(all.screens, report.Screen...)
		q.Earlier = append(q.Earlier, kind...)
	}
	return all
}

// consequence matches the words with which a refusal of the trial says what it means on a route.
var consequence = regexp.MustCompile(`^the cluster would refuse this now(\. With your signature [^:]*)?: `)

// gist returns the findings in order, without what depends on the route: a refusal or a hold stops only some signers.
func (s seen) gist() []string {
	gist := words.Each(s.findings, func(f Finding) string {
		text := consequence.ReplaceAllString(f.Text, "")
		switch {
		case f.Level == Stop, text != f.Text:
			return "refusal: " + text
		case f.Level == Hold:
			f.Level = Caution
		}
		return f.String()
	})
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
	case "post":
		s.post(who, s.unsigned(who, text))
	case "review", "screen":
		s.author, s.onScreen = who, verb == "screen"
		s.run = append(s.run, s.unsigned(who, text))
	default:
		s.t.Fatalf("%s: unknown verb", line)
	}
}
