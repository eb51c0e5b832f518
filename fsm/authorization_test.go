package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// authorized lists the roles that may send each command. A command that is missing here
// fails TestAuthorization, so every new command needs a decision.
var authorized = map[string][]string{
	"submit_reading":       {"provider"},
	"attest":               {"oracle"},
	"rotate_key":           {"admin", "auditor", "oracle", "payer", "provider"},
	"revoke_key":           {"admin", "auditor", "oracle", "payer", "provider"},
	"propose":              {"admin"},
	"amend":                {"admin"},
	"open":                 {"admin"},
	"cancel":               {"admin"},
	"vote":                 {"admin", "oracle"},
	"queue":                {"admin"},
	"execute":              {"admin"},
	"veto":                 {"admin"},
	"pause":                {"admin"},
	"withdraw":             {"payer", "provider"},
	"cancel_withdrawal":    {"payer", "provider"},
	"settle":               {"admin", "oracle", "payer", "provider"},
	"register_principal":   {"admin"},
	"register_key":         {"admin"},
	"revoke_principal_key": {"admin"},
	"register_meters":      {"admin"},
	"rebase_meter":         {"admin"},
	"set_oracle_weight":    {"admin"},
	"set_market":           {"admin"},
	"deposit":              {"admin"},
	"add_nodes":            {"admin"},
	"remove_nodes":         {"admin"},
	"set_witnesses":        {"admin"},
	"replace_node":         {"admin"},
	"cancel_replacement":   {"admin"},
	"rollback":             {"admin"},
	"unpause":              {"admin"},
	"set_house":            {"admin"},
	"set_treasury":         {"admin"},
	"payout":               {"admin"},
	"record_payout":        {"admin"},
	"set_payee":            {"admin"},
	"submit_readings":      {"provider"},
	"dispute":              {"admin", "oracle", "payer", "provider"},
	"agree":                {"admin", "oracle", "payer", "provider"},
	"resolve":              {"admin"},
	"rollback_market":      {"admin"},
	"set_provider":         {"admin"},
	"set_asset":            {"admin"},
	"set_display_name":     {"admin"},
	"raise_rules":          {"admin"},
	"set_agreement":        {"admin"},
	"set_meters":           {"admin"},
	"set_admin_rules":      {"admin"},
	"revoke_principal":     {"admin"},
	"set_account":          {"admin"},
	"debit":                {"admin"},
	"recall":               {"admin"},
	"set_budget":           {"admin"},
	"correct":              {"admin"},
	"take_transfers":       {"admin"},
	"record_statement":     {"admin"},
	"attest_prices":        {"oracle"},
	"set_prices":           {"admin"},
	"note":                 {"admin"}, // only with the tag nextrules
}

// A credential is a signer in a condition in which a command may or may not be admitted.
type credential struct {
	name   string
	signer func(role string) string
	change func(r *rig, cluster *[16]byte, era *string, issued, expires *int64)
	want   Code // the refusal for every command and role; "" if the role decides
}

var credentials = []credential{
	{"live key", actor, nil, ""},
	{"revoked key", func(role string) string { return "former-" + role }, nil, KeyRevoked},
	{"expired", actor, func(r *rig, _ *[16]byte, _ *string, issued, expires *int64) {
		*issued, *expires = r.now-2000, r.now-1000
	}, Expired},
	{"other cluster", actor, func(_ *rig, cluster *[16]byte, _ *string, _, _ *int64) { cluster[0] ^= 1 }, WrongCluster},
	{"other era", actor, func(_ *rig, _ *[16]byte, era *string, _, _ *int64) {
		*era = "1-" + strings.Repeat("0", 64)
	}, WrongEra},
}

// actor returns a principal of a role with a live key.
func actor(role string) string {
	return map[string]string{"admin": "alice", "oracle": "oracle-a", "provider": "sunny", "payer": "city", "auditor": "ada"}[role]
}

// TestAuthorization sends every command of the table as every role, alone and together in
// one entry. A command without authorization is refused before it is logged, and if a
// leader logs it nevertheless, it consumes nothing.
func TestAuthorization(t *testing.T) {
	r := world(t)
	r.activate(NewestRules().Number)
	roles := []string{"admin", "auditor", "oracle", "payer", "provider"}
	r.retireFormerKeys(roles)
	for _, with := range credentials {
		t.Run(with.name, func(t *testing.T) {
			var batch []*Command
			var allowed []bool
			for _, row := range commandTable {
				if authorized[row.name] == nil {
					t.Fatalf("the table of this test does not say who may send %s", row.name)
				}
				for _, role := range roles {
					c := r.credentialed(row, with.signer(role), with.change)
					may := with.want == "" && slices.Contains(authorized[row.name], role)
					want := with.want
					if want == "" {
						want = Unauthorized
					}
					if refusal := r.m.View().Check(c); (refusal == nil) != may || !may && refusal.Code != want {
						t.Errorf("%s by %s before it is logged: %v", row.name, role, refusal)
					}
					batch, allowed = append(batch, c), append(allowed, may)
				}
			}
			for i, c := range batch {
				if !allowed[i] {
					r.mustConsumeNothing(t, c, r.send(c)[0])
				}
			}
			for i, o := range r.send(batch...) {
				if !allowed[i] && (o.Refusal == nil || !o.Unconsumed) {
					t.Errorf("%s by %s in a batch has consumed something: %v", o.Type, batch[i].KeyIDs[0], o.Refusal)
				}
			}
		})
	}
}

// retireFormerKeys registers a principal for each role and revokes its only key.
func (r *rig) retireFormerKeys(roles []string) {
	for _, role := range roles {
		r.must(r.threshold(r.registration("former-"+role, role)))
		r.must(r.threshold(&RevokePrincipalKey{Key: keyIDFor(r.people["former-"+role])}))
	}
	r.pass(1)
}

// credentialed signs an empty payload of a command. A threshold command is signed by two
// admins as well, so that only the given signer can be the reason for a refusal.
func (r *rig) credentialed(row commandRow, who string, change func(*rig, *[16]byte, *string, *int64, *int64)) *Command {
	body := row.empty()
	if row.threshold {
		return r.thresholdAs(body, change, withoutRepetition(who, "bob", "carol")...)
	}
	if many, ok := body.(*SubmitReadings); ok {
		many.Readings = []ReadingRow{{Meter: "m-1"}} // no other command needs content to be well-formed
	}
	h := r.headerOf(body)
	h.Cluster, h.Era, h.Lane, h.IssuedAt, h.ExpiresAt = r.genesis.Cluster, r.m.View().Era(), "0", r.now, r.now+hour
	id := [16]byte(keyIDFor(r.people[who]))
	h.Signer = &id
	if change != nil {
		change(r, &h.Cluster, &h.Era, &h.IssuedAt, &h.ExpiresAt)
	}
	return r.sign(who, body)
}

func withoutRepetition(names ...string) []string {
	slices.Sort(names[1:])
	return slices.Compact(names)
}

func (r *rig) mustConsumeNothing(t *testing.T, c *Command, o Outcome) {
	t.Helper()
	if o.Refusal == nil || !o.Unconsumed {
		t.Errorf("%s by %s has consumed something: %v", c.Name(), c.KeyIDs[0], o.Refusal)
	}
	if h := c.Header(); h != nil && r.m.View().Lane(c.KeyIDs[0], h.Lane) >= h.Nonce {
		t.Errorf("%s by %s has used its nonce", c.Name(), c.KeyIDs[0])
	}
}

// TestScopesOfRoles checks that no role has a scope without a command.
func TestScopesOfRoles(t *testing.T) {
	for _, role := range []string{genesis.RoleAdmin, genesis.RoleAuditor, genesis.RoleOracle, genesis.RolePayer, genesis.RoleProvider} {
		for _, scope := range RoleScopes(role) {
			if !slices.ContainsFunc(commandTable, func(row commandRow) bool { return row.scope == scope }) {
				t.Errorf("scope %s of role %s permits no command", scope, role)
			}
		}
	}
}
