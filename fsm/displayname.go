package fsm

import (
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Kinds of objects with a display name.
const (
	NamedPrincipal = "principal"
	NamedNode      = "node"
)

// SetDisplayName changes the name that people read beside the id of a principal or a node.
type SetDisplayName struct {
	ThresholdHeader `doc:"Changes the name that people read beside the id of a principal or a node. Only admins can: a name that its owner chooses could imitate another one."`
	Kind            string `json:"kind" enum:"principal,node"`
	ID              string `json:"id" form:"id"`
	DisplayName     string `json:"display_name" doc:"at most 64 bytes: letters of one script, digits, single spaces and . , & ' -; without the id of another; empty to show only the id"`
}

func (b *SetDisplayName) apply(a *apply, _ []string) ([]Field, *Refusal) {
	known := false
	switch b.Kind {
	case NamedPrincipal:
		_, known = a.s.principals.Get(b.ID)
	case NamedNode:
		_, known = a.s.memberNamed(b.ID)
	default:
		return nil, malformedField("kind", "unsupported")
	}
	if !known {
		return nil, notFound(b.Kind, b.ID)
	}
	if refusal := a.s.checkDisplayName(b.ID, b.DisplayName); refusal != nil {
		return nil, refusal
	}
	a.s.setDisplayName(b.Kind, b.ID, b.DisplayName)
	return []Field{{"kind", b.Kind}, {"id", b.ID}, {"display_name", b.DisplayName}}, nil
}

// checkDisplayName checks the name for an owner.
func (s *state) checkDisplayName(owner, name string) *Refusal {
	if refusal := checkNameForm(name); refusal != nil {
		return refusal
	}
	other := genesis.OtherID(name, owner, func(id string) bool {
		_, principal := s.principals.Get(id)
		_, node := s.memberNamed(id)
		return principal || node
	})
	if other != "" {
		return refuse(InvalidTarget, Field{"reason", "name_of_another"}, Field{"id", other})
	}
	return nil
}

func checkNameForm(name string) *Refusal {
	if genesis.CheckDisplayName(name) != nil {
		return refuse(InvalidTarget, Field{"reason", "display_name"})
	}
	return nil
}

// setDisplayName sets a name, which may be empty. A principal and a node can have the same id.
func (s *state) setDisplayName(kind, id, name string) {
	if key := kind + "/" + id; name == "" {
		s.displayNames.Delete(key)
	} else {
		s.displayNames.Set(key, name)
	}
}

// DisplayName returns the display name of a principal, or "".
func (v *View) DisplayName(principal string) string {
	name, _ := v.state.displayNames.Get(NamedPrincipal + "/" + principal)
	return name
}

// NodeDisplayName returns the display name of a node, or "".
func (v *View) NodeDisplayName(node string) string {
	name, _ := v.state.displayNames.Get(NamedNode + "/" + node)
	return name
}

// Called returns a principal as texts for people name it: Green Credit Union (green).
func (v *View) Called(principal string) string {
	return phrase.Called(v.DisplayName(principal), principal)
}
