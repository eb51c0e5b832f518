package mapping

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// The kinds of files.
const (
	Meters = "meters"
	Claim  = "claim"
	Bank   = "bank"
)

// Owner says whose file a command reads.
type Owner struct {
	Kind    string
	Account string                 // at the bank
	Party   func() (string, error) // or nil; it may ask a node, so it is called only if a mapping depends on it
}

// A shelf has the mappings that apply to the files of one command.
type shelf struct {
	scope settings.Scope // without its party
	party func() (string, error)
	named []settings.Mapping // of the saved format that the command names
}

func newShelf(c *cli.Context, owner Owner, format Format) (*shelf, error) {
	s := &shelf{scope: settings.Scope{Kind: owner.Kind, Account: owner.Account, Format: format.Name}}
	s.party = func() (string, error) { return "", nil }
	if owner.Party != nil {
		s.party = sync.OnceValues(owner.Party)
	}
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return nil, err
	}
	if g != nil {
		s.scope.Cluster = settings.ClusterName(g.Hash)
	}
	if s.named, err = settings.MappingsIn(format.Text); err != nil {
		return nil, shell.Usage("the format %s: %v", format.Name, err)
	}
	return s, nil
}

// applying returns the saved mappings for this command whose IDs begin with a text. Those of its own cluster and party
// come first. One that was confirmed without both, as in a dry run, applies to all.
func (s *shelf) applying(prefix string) ([]settings.Mapping, error) {
	ids, err := settings.MappingIDs(prefix)
	if err != nil {
		return nil, err
	}
	var own, general []settings.Mapping
	for _, id := range ids {
		m, err := settings.ReadMapping(id)
		if err != nil {
			return nil, shell.WithAdvice(err, "Remove it, and confirm the layout again: tallyvault mapping remove %s", phrase.Quote(id))
		}
		switch {
		case m.Kind != s.scope.Kind || m.Account != s.scope.Account || m.Format != s.scope.Format:
		case m.Cluster == "" && m.Party == "":
			general = append(general, m)
		case m.Cluster == s.scope.Cluster:
			party, err := s.party()
			if err != nil {
				return nil, err
			}
			if m.Party == party {
				own = append(own, m)
			}
		}
	}
	return append(own, general...), nil
}

// A match is a mapping for the headers of a file.
type match struct {
	settings.Mapping
	isNamed bool // it is a part of the saved format
}

// find returns the mapping for some headers, or nil.
func (s *shelf) find(headers []string) (*match, error) {
	key := settings.HeadersKey(headers)
	saved, err := s.applying(key)
	if err != nil {
		return nil, err
	}
	if len(saved) > 0 {
		return &match{Mapping: saved[0]}, nil
	}
	at := slices.IndexFunc(s.named, func(m settings.Mapping) bool { return m.Kind == s.scope.Kind && settings.HeadersKey(m.Headers) == key })
	if at < 0 {
		return nil, nil
	}
	return &match{Mapping: s.named[at], isNamed: true}, nil
}

// mappingOf returns the mapping of a layout that is confirmed today.
func (s *shelf) mappingOf(l doubt.Layout) (m settings.Mapping, err error) {
	m = settings.Mapping{Scope: s.scope, Confirmed: time.Now().Format(time.DateOnly), Headers: l.Headers}
	for _, f := range l.Mapping {
		m.Lines = append(m.Lines, f.Name+" "+f.Value)
	}
	m.Party, err = s.party()
	return m, err
}

func linesOf(m settings.Mapping) []doubt.Flag {
	lines := make([]doubt.Flag, len(m.Lines))
	for i, line := range m.Lines {
		lines[i].Name, lines[i].Value, _ = strings.Cut(line, " ")
	}
	return lines
}
