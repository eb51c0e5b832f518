package status

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// missingSafeguard is a protection that the committee lacks until it activates a protocol version.
type missingSafeguard struct {
	Rules    uint32 `json:"rules"`
	Sentence string `json:"sentence"`
}

// missingSafeguards lists the safeguards of all later protocol versions. A node that is not ready may still be
// replaying its log, so its version shows nothing.
func missingSafeguards(s *api.Status) []missingSafeguard {
	if s == nil || !s.Ready {
		return nil
	}
	var list []missingSafeguard
	for version := s.Rules.Active + 1; version <= fsm.NewestRules().Number; version++ {
		for _, risk := range words.RisksWithout(version) {
			list = append(list, missingSafeguard{version, risk})
		}
	}
	return list
}

// safeguardsText lists the missing safeguards and the next step, or returns "" if none is missing.
func (s clusterStatus) safeguardsText() string {
	if len(s.SafeguardsOff) == 0 {
		return ""
	}
	latest := fsm.NewestRules().Number
	var b strings.Builder
	fmt.Fprintf(&b, "! Safeguards are off until protocol version %d is active:\n", latest)
	for _, missing := range s.SafeguardsOff {
		fmt.Fprintf(&b, "  - %s (before version %d)\n", missing.Sentence, missing.Rules)
	}
	fmt.Fprintf(&b, "  %s\n\n", signing.HowToRaise(*s.newest, latest))
	return b.String()
}
