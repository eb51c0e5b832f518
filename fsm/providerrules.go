package fsm

import (
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// SetProvider suspends a provider or readmits it.
type SetProvider struct {
	ThresholdHeader `doc:"Suspends a provider, whose new readings are then refused, or readmits it. Readings that are accepted already continue. After a readmission, the next reading of a meter also credits the units counted in between, unless the meter is rebased before."`
	Provider        string `json:"provider" form:"id"`
	Active          bool   `json:"active" doc:"false suspends, true readmits"`
	Reason          string `json:"reason" doc:"one line, at most 256 bytes"`
}

// The states of a provider.
const (
	ProviderActive    = "active"
	ProviderSuspended = "suspended"
)

// ProviderKeyless is the status of a provider that is not suspended, and has no valid key left. No receipt has it.
const ProviderKeyless = "inactive"

// ProviderStatus returns the status under which metrics and summaries count a provider.
func (v *View) ProviderStatus(p oracle.Provider) string {
	if p.Active && v.LiveKeys(p.ID, genesis.RoleProvider) == 0 {
		return ProviderKeyless
	}
	return providerState(p.Active)
}

func providerState(active bool) string {
	if active {
		return ProviderActive
	}
	return ProviderSuspended
}

// apply suspends or readmits a provider. Its receipt is the place where the provider finds
// the reason.
func (b *SetProvider) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := checkReason(b.Reason); refusal != nil {
		return nil, refusal
	}
	p, known := a.s.oracle.Provider(b.Provider)
	if !known {
		return nil, notFound("provider", b.Provider)
	}
	if p.Active == b.Active {
		return nil, refuse(InvalidTransition, Field{"provider", p.ID},
			Field{"current", providerState(p.Active)}, Field{"allowed", providerState(!p.Active)})
	}
	if refusal := a.s.oracle.SetProviderActive(p.ID, b.Active); refusal != nil {
		return nil, fromOracle(refusal)
	}
	return []Field{{"provider", p.ID}, {"state", providerState(b.Active)}, {"reason", b.Reason}}, nil
}
