package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"testing"
)

var (
	// takesApart matches the functions that search or change a text.
	takesApart = regexp.MustCompile(`^strings\.(Trim(Left|Right|Prefix|Suffix)?|(Cut|Split|Replace|Index|LastIndex|Contains|Has)\w*|ToLower|ToUpper)$`)
	// finishedText matches an expression whose name shows that it is a sentence or phrase for people.
	finishedText = regexp.MustCompile(`(^sentence|\w*Sentence|\.(Actor|Cause|Recovery|Headline|StepText))(\(.*\))?$`)
	// firstLetter matches the first letter of a text.
	firstLetter = regexp.MustCompile(`\[0?:(1|min\(1, .*\))\]$`)
)

// sentenceReaders are the functions that may take a finished sentence apart, as "package.function", each with its reason.
var sentenceReaders = map[string]string{
	"sentence.Unfinished":    "the one way to drop a full stop",
	"sentence.Parse":         "the one way to divide a sentence",
	"explorer.WaitLines":     "the API has the names of voters only in the sentence",
	"explorer.alike":         "the API has no other sign that two conditions differ only in their objects; it prints nothing of the result",
	"explorer.Waits":         "the API has no other sign that an explanation repeats a wait; it prints nothing of the result",
	"explorer.firstClause":   "the API has a condition as one text, and its row has a title",
	"explorer.conditionJob":  "the API has the command that ends a pause inside the sentence",
	"explorer.readPosted":    "a Posted has its words as sentences, and its row has a title",
	"readiness.reasonOf":     "the refusal comes from a node",
	"explain.warningClause":  "the API has the warnings of an agreement as sentences",
	"waiting.Clauses":        "package treasury exports its remedies as sentences",
	"query.WithValues":       "package fsm exports the causes of refusals as sentences",
	"explain.explainCommand": "package fsm exports the recoveries of refusals as sentences",
}

// Text for people is made once, from parts. Code that trims or searches a sentence breaks when somebody rewords it.
// The check goes by names, so it misses a sentence that was copied to a variable with another name.
func TestSentencesStayWhole(t *testing.T) {
	fset := token.NewFileSet()
	unused := maps.Clone(sentenceReaders)
	for _, s := range sources(t, fset) {
		if s.test {
			continue
		}
		for function, found := range checkSentences(fset, s) {
			if delete(unused, function); sentenceReaders[function] == "" {
				report(t, found)
			}
		}
	}
	for _, function := range slices.Sorted(maps.Keys(unused)) {
		t.Errorf("%s takes no sentence apart: remove it from sentenceReaders", function)
	}
}

// checkSentences returns the calls that take a sentence apart, by "package.function".
func checkSentences(fset *token.FileSet, s source) map[string][]finding {
	found := map[string][]finding{}
	for _, declaration := range s.file.Decls {
		function := s.file.Name.Name + "."
		if f, ok := declaration.(*ast.FuncDecl); ok {
			function += f.Name.Name
		}
		for node := range ast.Preorder(declaration) {
			if call, ok := node.(*ast.CallExpr); ok && len(call.Args) > 0 && breaksSentence(types.ExprString(call.Fun), types.ExprString(call.Args[0])) {
				found[function] = append(found[function], finding{at(fset, call.Pos()), "this takes a finished sentence apart: keep its clauses, and finish it with package sentence"})
			}
		}
	}
	return found
}

func breaksSentence(function, argument string) bool {
	switch {
	case function == "sentence.Parse" || function == "sentence.Unfinished":
		return true
	case function == "strings.ToLower" && firstLetter.MatchString(argument):
		return true
	}
	return takesApart.MatchString(function) && finishedText.MatchString(argument)
}

func TestBrokenSentencesAreNoticed(t *testing.T) {
	for code, broken := range map[string]bool{
		`strings.TrimSuffix(waitOf(d).Sentence, ".")`: true,
		`strings.TrimSuffix(pauseSentence(s), ".")`:   true,
		`strings.ToLower(text[:1]) + text[1:]`:        true,
		`strings.IndexAny(sentence, ";:")`:            true,
		`strings.Contains(c.Actor, "the admins")`:     true,
		`strings.Cut(r.StepText(), ": ")`:             true,
		`sentence.Unfinished(text)`:                   true,
		`sentence.Of(clause)`:                         false,
		`strings.TrimSuffix(host, ".")`:               false,
		`strings.Cut(e.Object, "/")`:                  false,
	} {
		fset := token.NewFileSet()
		file := parse(t, fset, "a.go", "package a\nfunc f() { _ = "+code+" }\n")
		if found := checkSentences(fset, source{file: file})["a.f"]; (len(found) > 0) != broken {
			t.Errorf("%s: %v", code, found)
		}
	}
}
