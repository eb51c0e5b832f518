package conditions

import (
	"cmp"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
)

// maxFindings bounds the findings of one kind about one provider or payer in a market.
const maxFindings = 50

// shortlist keeps the first findings of each party that must act, and only counts the others.
type shortlist struct {
	noun    string
	ownerOf func(oracle.Meter) Records
	found   []Finding
	named   map[Records]int
	unnamed map[Records][]string
}

func byProvider(m oracle.Meter) Records { return Records{Market: m.Market, Provider: m.Provider} }
func byPayer(m oracle.Meter) Records    { return Records{Market: m.Market, Payer: m.Payer} }

func newShortlist(noun string, ownerOf func(oracle.Meter) Records) *shortlist {
	return &shortlist{noun: noun, ownerOf: ownerOf, named: map[Records]int{}, unnamed: map[Records][]string{}}
}

// add adds an object for the readers of a meter. It calls describe only if the object is named.
func (l *shortlist) add(object string, m oracle.Meter, describe func() Finding) {
	owner := l.ownerOf(m)
	if l.named[owner] == maxFindings {
		l.unnamed[owner] = append(l.unnamed[owner], object)
		return
	}
	l.named[owner]++
	f := describe()
	f.Object, f.Records = object, Records{m.Market, m.Provider, m.Payer}
	l.found = append(l.found, f)
}

func (l *shortlist) findings() []Finding {
	found := l.found
	for owner, objects := range l.unnamed {
		name := cmp.Or(owner.Provider, owner.Payer)
		text := fmt.Sprintf("The same is true of %s of %s more.", phrase.Count(uint64(len(objects)), l.noun), name)
		found = append(found, Finding{Object: name, Sentence: text, More: objects, Records: owner})
	}
	return sorted(found)
}
