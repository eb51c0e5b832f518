package explain

import (
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

type namesInput struct {
	query.Input
	Text  string `query:"text" required:"true" minLength:"1" maxLength:"128"`
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"maximum number of names in the response"`
}

// Names searches all markets, providers, payers and meters that the reader may read.
func Names(s query.State, r rights.Reader, in *namesInput) (api.Names, error) {
	out, text, examined := api.Names{Facts: s.Facts(), Names: []api.Name{}}, strings.ToLower(in.Text), 0
	add := func(kind, id, displayName string) bool {
		if !strings.Contains(strings.ToLower(id), text) && !strings.Contains(strings.ToLower(displayName), text) {
			return true
		}
		if out.More = len(out.Names) == in.Limit; !out.More {
			out.Names = append(out.Names, api.Name{Object: kind + "/" + id, DisplayName: displayName})
		}
		return !out.More
	}
	s.Oracle().Markets(func(m oracle.Market) bool { return add(oracle.KindMarket, m.ID, "") })
	for _, role := range []string{genesis.RoleProvider, genesis.RolePayer} {
		s.Principals("", func(p fsm.Principal) bool {
			examined++
			return out.More || p.Role != role || !r.Is(p.Name) || add(role, p.Name, s.DisplayName(p.Name))
		})
	}
	s.Oracle().Meters("", func(m oracle.Meter) bool {
		examined++
		return !out.More && (!r.ReadsDeal(s.View, m.Market, m.Provider, m.Payer) || add(oracle.KindMeter, m.ID, ""))
	})
	s.OweRows(examined)
	return out, nil
}
