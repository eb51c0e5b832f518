package mapping

import (
	"cmp"
	"path/filepath"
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
	key   string             // the path of --key, which stands for a party that no node can name
	saved string             // the path of the key that "tallyvault use" has saved
	named []settings.Mapping // of the saved format that the command names

	isRequired bool // the mappings that were saved with a format apply too
}

func newShelf(c *cli.Context, owner Owner, format Format) (*shelf, error) {
	s := &shelf{scope: settings.Scope{Kind: owner.Kind, Account: owner.Account, Format: format.Name}}
	s.isRequired = c.Bool(requireFlag) || c.Bool(reviewFlag)
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return nil, err
	}
	if owner.Kind != Bank && c.IsSet("key") {
		if s.key, err = filepath.Abs(c.String("key")); err != nil {
			return nil, err
		}
	}
	s.party = func() (string, error) { return s.key, nil }
	if saved, err := settings.ReadSaved(); err == nil { // a command that needs the saved values reports their damage
		s.saved = saved.Key
	}
	if g != nil {
		s.scope.Cluster = settings.ClusterName(g.Hash)
		if owner.Party != nil {
			s.party = sync.OnceValues(owner.Party)
		}
	}
	if s.named, err = settings.MappingsIn(format.Text); err != nil {
		return nil, shell.Usage("the format %s: %v", format.Name, err)
	}
	return s, nil
}

// applying returns the saved mappings for this command whose IDs begin with a text. Those of its own cluster and party
// come first. One that was confirmed without a cluster or a key, as in a dry run, applies with any.
func (s *shelf) applying(prefix string) ([]settings.Mapping, error) {
	ids, err := settings.MappingIDs(prefix)
	if err != nil {
		return nil, err
	}
	var own, general []settings.Mapping
	for _, id := range ids {
		m, err := settings.ReadMapping(id)
		if err != nil && prefix == "" { // It may be for other headers. The search by its own reports it.
			continue
		}
		if err != nil {
			return nil, shell.WithAdvice(err, "Remove it, and confirm the layout again: tallyvault mapping remove %s", phrase.Quote(id))
		}
		switch {
		case m.Kind != s.scope.Kind || m.Account != s.scope.Account || m.Format != s.scope.Format:
		case s.scope.Cluster == "" && m.KeyFile != "" && m.KeyFile == cmp.Or(s.key, s.saved):
			own = append(own, m)
		case m.Cluster != "" && m.Cluster != s.scope.Cluster:
		case m.Cluster == "" && m.Party == "":
			general = append(general, m)
		case m.Party == "" || m.Party == s.key:
			general = slices.Insert(general, 0, m)
		case m.Cluster != "":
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

// usable returns the saved mappings that this command may use, and those that it leaves out. A format belongs to the job
// that saved it, and must not change the result of another job with the same headers.
func (s *shelf) usable(prefix string) (used, omitted []settings.Mapping, err error) {
	saved, err := s.applying(prefix)
	for _, m := range saved {
		if !m.OnlyIfRequired || s.isRequired {
			used = append(used, m)
			continue
		}
		if m.Otherwise != nil {
			used = append(used, *m.Otherwise)
		}
		if m.Otherwise == nil || !readAlike(m, *m.Otherwise) {
			omitted = append(omitted, m)
		}
	}
	return used, omitted, err
}

// A match is a mapping for the headers of a file.
type match struct {
	settings.Mapping
	isNamed bool // it is a part of the saved format
}

// find returns the mapping for some headers, or nil. onlyNamed leaves out those that are no part of the named format.
func (s *shelf) find(headers []string, onlyNamed bool) (*match, error) {
	key := settings.HeadersKey(headers)
	if !onlyNamed {
		saved, _, err := s.usable(key)
		if err != nil {
			return nil, err
		}
		if len(saved) > 0 && len(saved[0].SavedAs) < 2 {
			return &match{Mapping: saved[0]}, nil
		}
	}
	at := slices.IndexFunc(s.named, func(m settings.Mapping) bool { return m.Kind == s.scope.Kind && settings.HeadersKey(m.Headers) == key })
	if at < 0 {
		return nil, nil
	}
	return &match{Mapping: s.named[at], isNamed: true}, nil
}

// mappingOf returns the mapping of a layout that is confirmed today. A dry run corrects the one of its key.
func (s *shelf) mappingOf(l doubt.Layout) (m settings.Mapping, err error) {
	m = settings.Mapping{Scope: s.scope, Confirmed: time.Now().Format(time.DateOnly), Headers: l.Headers}
	for _, f := range l.Mapping {
		m.Lines = append(m.Lines, f.Name+" "+f.Value)
	}
	if m.Party, err = s.party(); err != nil {
		return m, err
	}
	if m.Cluster != "" {
		m.KeyFile = s.key
	} else if old, _ := s.applying(keyOf(l)); len(old) > 0 && old[0].KeyFile != "" { // a damaged one cannot be corrected
		m.Scope, m.KeyFile = old[0].Scope, old[0].KeyFile
	}
	return m, nil
}

func linesOf(m settings.Mapping) []doubt.Flag {
	lines := make([]doubt.Flag, len(m.Lines))
	for i, line := range m.Lines {
		lines[i].Name, lines[i].Value, _ = strings.Cut(line, " ")
	}
	return lines
}
