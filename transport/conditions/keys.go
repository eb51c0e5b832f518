package conditions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/keyuse"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// endingKeys finds the principals whose last key ends soon.
func (s *Sight) endingKeys() (found []Finding) {
	notice := uint64(keyNotice.Milliseconds()) / uint64(s.Genesis().BlockMs)
	for principal, until := range s.lastKeys() {
		if until > s.Height()+notice {
			continue
		}
		found = append(found, Finding{
			Object: principal, Sentence: fmt.Sprintf("The last key of %s ends on %s.", principal, waiting.Date(waiting.TimeOf(s.View, until))), Records: Records{Provider: principal},
		})
	}
	return sorted(found)
}

// lastKeys returns, for each principal with a valid key, the height at which the last of them ends.
func (s *Sight) lastKeys() map[string]uint64 {
	last := map[string]uint64{}
	s.AscendKeys(fsm.KeyID{}, func(k *fsm.Key) bool {
		if k.LiveAt(s.Height()) {
			last[k.Principal] = max(last[k.Principal], k.Until)
		}
		return true
	})
	return last
}

// oldKeysInUse finds the principals that still sign with an expiring key. It skips a principal's last key, because
// no other key can take over; endingKeys reports that.
func (s *Sight) oldKeysInUse() (found []Finding) {
	if s.KeyUses == nil || s.mayBeOutdated() {
		return nil
	}
	uses := s.KeyUses()
	if len(uses) == 0 {
		return nil
	}
	slices.SortStableFunc(uses, func(a, b keyuse.Use) int { return cmp.Compare(b.Last, a.Last) })
	lastKeys, named, sentences := s.lastKeys(), map[fsm.KeyID]bool{}, map[string][]string{}
	for _, use := range uses {
		key, known := s.Key(use.Key)
		if !known || named[key.ID] || key.Until >= lastKeys[key.Principal] {
			continue
		}
		named[key.ID] = true
		sentences[key.Principal] = append(sentences[key.Principal], fmt.Sprintf("Key %s of %s %s expires on %s, but still signed %s on %s.",
			key.ID, key.Role, key.Principal, waiting.Date(waiting.TimeOf(s.View, key.Until)), workText(use.Work), waiting.Date(use.Last)))
	}
	for principal, list := range sentences {
		sentence := strings.Join(list, " ") + " Restart each program with the new key; a person saves it with tallyvault use --key FILE."
		found = append(found, Finding{Object: principal, Sentence: sentence, Records: Records{Provider: principal}})
	}
	return sorted(found)
}

func workText(w keyuse.Work) string {
	if meter, is := w.Meter(); is {
		return "a reading of " + meter
	}
	if w == keyuse.Backup {
		return "the report of a backup"
	}
	return "a request"
}
