package agreement

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/keys"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
)

// addCompany plans the registration and the account of a provider, as far as its rows have them.
func (p *plan) addCompany(rows []row) {
	if r, given := p.commonCell(rows, keyCell); given {
		if err := p.register(r, rows); err != nil {
			p.problem(r, keyCell, "%v", err)
		}
		p.coming[r.cells[providerCell]] = genesis.RoleProvider // one problem is enough
	}
	if r, given := p.commonCell(rows, accountCell); given {
		p.addAccount(r)
	}
}

// register plans the registration of the provider whose key file a row names, unless the cluster has it.
func (p *plan) register(r row, rows []row) error {
	s, err := publickey.ReadFrom(shell.Files(p.c), p.path(r, keyCell))
	switch owner := p.owners[s.KeyID().String()]; {
	case err != nil:
		return err
	case s.Role != genesis.RoleProvider || s.Principal != r.cells[providerCell]:
		return fmt.Errorf("it is the key of %s %s, not of provider %s", s.Role, s.Principal, r.cells[providerCell])
	case owner == s.Principal:
		return nil
	case owner != "":
		return fmt.Errorf("this key is registered for %s: ask %s for a new one", owner, s.Principal)
	case p.roles[s.Principal] != "":
		return fmt.Errorf("%s is registered with other keys. Another company needs another name; \"tallyvault key register\" adds a key", s.Principal)
	}
	if named, given := p.commonCell(rows, nameCell); given {
		s.DisplayName = named.cells[nameCell]
		if err := genesis.CheckDisplayName(s.DisplayName); err != nil {
			p.problem(named, nameCell, "%v", err)
		}
	}
	p.owners[s.KeyID().String()] = s.Principal
	p.payloads[companyStep] = append(p.payloads[companyStep],
		&fsm.RegisterPrincipal{Principal: s.Principal, Role: s.Role, DisplayName: s.DisplayName, Scopes: keys.ScopesOf(p.c), PublicKey: s.PublicKey, Proof: s.Proof})
	if s.HasPaperKey() {
		p.warn("The key on paper of %s works only after a further step: tallyvault key register %s --post", s.Principal, phrase.Quote(p.path(r, keyCell)))
	}
	return s.For(p.cluster)
}

// checkParty notes a problem unless the principal in a cell has one of some roles.
func (p *plan) checkParty(r row, cell int, roles ...string) {
	if err := p.checkRole(r.cells[cell], roles...); err != nil {
		p.problem(r, cell, "%v", err)
	}
}

// checkRole checks that a principal has one of some roles, or is about to get it. Without a node it accepts unknown names.
func (p *plan) checkRole(name string, wanted ...string) error {
	switch role := cmp.Or(p.roles[name], p.coming[name]); {
	case slices.Contains(wanted, role), role == "" && p.node == nil && oracle.ValidID(name):
		return nil
	case role != "":
		return fmt.Errorf("it has the role %s, and is no %s", role, phrase.List(wanted, "or"))
	}
	known := func(yield func(string) bool) {
		for other, role := range p.roles {
			if slices.Contains(wanted, role) && !yield(other) {
				return
			}
		}
	}
	next := "register it first, with \"tallyvault " + phrase.Quote(wanted[0]) + " register\""
	if p.sheet != "" && slices.Equal(wanted, []string{genesis.RoleProvider}) {
		next = "name its public key file in the column \"key file\" of the agreements"
	}
	return fmt.Errorf("no such %s is registered%s", phrase.List(wanted, "or"), p.hint(name, known, next))
}

// addMeters plans the meters of the sheet in --meters. Their parties may be those of the agreements.
func (p *plan) addMeters() error {
	path := p.c.String("meters")
	if p.node == nil {
		return errors.New("--meters needs a node and the key of an admin, to compare the meters with the registered ones")
	}
	commands, err := market.MeterCommands(p.c, p.node, path, p.c.String("market"), p.calendar.Zone)
	for _, b := range commands {
		p.payloads[meterStep] = append(p.payloads[meterStep], b)
		for _, m := range b.Meters {
			p.checkMeter(path, m)
		}
	}
	return err
}

// checkMeter checks the parties that a row of meters names, and warns of a new meter whose parties have no agreement.
// Only the sheets say that they should have one.
func (p *plan) checkMeter(path string, m fsm.MeterChange) {
	for i, name := range []*string{payerCell: m.Payer, providerCell: m.Provider} {
		if name == nil {
			continue
		}
		if err := p.checkRole(*name, titles[i][0]); err != nil {
			p.problems = append(p.problems, problem{text: fmt.Sprintf("%s: meter %s, column %s: %.64q: %v", path, m.Meter, titles[i][0], *name, err)})
		}
	}
	if len(p.problems) > 0 || m.Payer == nil || m.Provider == nil || m.Market == nil {
		return
	}
	pair := *m.Payer + "/" + *m.Provider
	if len(p.agreements[pair].Lines) == 0 {
		p.warn("%s", review.Uncovered(pair, *m.Market))
	}
}
