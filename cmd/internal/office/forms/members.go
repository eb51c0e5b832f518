package forms

import (
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func agreementForms() []Form {
	return []Form{{
		ID: "agreements", Title: "Set agreements from a sheet", Group: groupSetUp, Roles: admins, Then: approval,
		About: "An agreement gives a payer and a provider a price of their own. The rows replace all lines between these two.",
		Example: [][]string{
			{"payer", "provider", "market", "from", "until", "price"},
			{"city", "sunny", "energy", "2026-11-01", "2027-10-31", "0.12"},
		},
		FundAbout: "The rows replace all lines of their payer and company. With a key file and an account, they also register the company.",
		FundExample: [][]string{
			{"payer", "provider", "market", "from", "until", "price", "ceiling", "key file", "account"},
			{"grant", "sola", "mwh", "2026-11-01", "2027-10-31", "0.1250/kWh", "120000.00", "sola.json", "Sola Ltd, Example Bank, account 0001"},
			{"grant", "sola", "connections", "2026-11-01", "2027-10-31", "350.00", "120000.00", "", ""},
		},
		Words: "agreement set --post", Fields: []Field{
			{Name: "sheet", Label: "Sheet of agreements", Kind: File, Use: Argument},
			{Name: "named", Label: "Files that the sheet names", Hint: "Public key files and contracts. Select them all together.", Kind: Files, Use: Aside, Optional: true},
			{Name: "meters", Label: "Sheet of meters", Hint: "The form Register meters from a sheet has an example.", Kind: File, Optional: true},
			{Name: "tz", Seldom: true},
		},
	}, {
		ID: "amend", Title: "Amend the agreement", Roles: admins, Then: approval,
		About: "All that you leave empty stays. Change your sheet of agreements too, or it will put the old values back.",
		Words: "agreement set --post", Fields: []Field{
			{Name: "payer", Label: "Payer", Kind: Given},
			{Name: "provider", Label: "Provider", Kind: Given},
			{Name: "ceiling", Label: "Ceiling", Hint: "An amount, or none", Optional: true},
			{Name: "until", Label: "Last day", Hint: "Such as 2027-10-31, now or none", Optional: true},
		},
	}, {
		ID: "rules", Title: "Activate the latest protocol version", Roles: admins, Then: approval,
		About: "A new cluster needs this once, before its first agreement. It cannot be undone, and a node with an older release stops until it is upgraded.",
		Words: "rules raise --newest --post",
	}}
}

const compare = "Before you sign, compare the key id with its owner, by telephone or in person."

var publicKey = Field{Name: "public", Label: "Their public key file", Hint: "They saved it at their first start. Its name ends in .json.", Kind: File, Use: Argument}

func peopleForms() []Form {
	role := Field{Name: "role", Label: "Role", Kind: Choice, Use: Aside, Options: []Option{
		{genesis.RoleProvider, "Provider"},
		{genesis.RoleOracle, "Oracle"},
		{genesis.RolePayer, "Payer"},
		{genesis.RoleAuditor, "Auditor"},
		{genesis.RoleAdmin, "Admin"},
	}}
	return []Form{{
		ID: "register", Title: "Register a member", Group: groupSetUp, Roles: admins, Then: approval,
		About: compare,
		Words: "{role} register --post", Fields: []Field{role, publicKey},
	}, {
		ID: "weight", Title: "Give an oracle a vote", Group: groupSetUp, Roles: admins, Then: approval,
		About: "A new oracle needs a weight in each market. It counts from the next epoch.",
		Words: "oracle weight --post", Fields: []Field{
			{Name: "oracle", Label: "Oracle"},
			{Name: "market", Label: "Market", Suggests: "market"},
			{Name: "weight", Label: "Weight", Hint: "Usually 1. With 0, the oracle has no vote."},
		},
	}, {
		ID: "account", Title: "Register a bank account", Group: groupSetUp, Roles: admins, Then: approval,
		About: "Money leaves only to this account. Confirm it with its owner over a second channel.",
		Words: "account set --post", Fields: []Field{
			{Name: "object", Label: "Provider or payer", Use: Argument, Suggests: "party"},
			{Name: "address", Label: "Holder and account", Hint: "Such as: Sola Ltd, AT61 1904 3002 3457 3201", Use: Argument},
		},
	}, {
		ID: "remove", Title: "Remove a member", Roles: admins, Then: approval,
		About: "This revokes all their keys and ends their votes. Their records and money remain.",
		Words: "{role} remove --post", Fields: []Field{object("Name"), role},
	}}
}

func keyForms() []Form {
	const create = "The owner creates a new key under the same name and role. "
	gateway := Field{Name: "gateway", Label: "Limit its scopes to submitting readings (--gateway)", Hint: "For a provider's device. It cannot withdraw money.", Kind: Switch}
	allScopes := Field{Name: "all-rights", Label: "Grant all scopes of the role (--all-rights)", Hint: "Even if the key before it had fewer.", Kind: Switch}
	replaced := Field{Name: "replaces", Label: "The key to revoke", Hint: "Its owner's name, or its id. The new key gets its scopes, unless you tick a box."}
	return []Form{{
		ID: "give-key", Title: "Give somebody another key", Group: groupSetUp, Roles: admins, Then: approval,
		About: create + compare,
		Words: "key register --post", Fields: []Field{publicKey, gateway, allScopes},
	}, {
		ID: "replace-key", Title: "Replace somebody's lost key", Group: groupSetUp, Roles: admins, Then: approval,
		About: create + compare,
		Words: "key register --post", Fields: []Field{publicKey, replaced, gateway, allScopes},
	}, {
		ID: "revoke-key", Title: "Revoke a key", Roles: everybody,
		About: "This cannot be undone. Your own key needs only your signature, and any other needs enough admins. " +
			"Revoking the key that you use here locks you out, so rotate that one instead.",
		Words: "key revoke --post", Fields: []Field{object("Key")},
	}, {
		ID: "rotate", Title: "Rotate your key", Group: groupKey, Roles: everybody,
		About: "You get a new key with the same scopes. No admin is needed.",
		Then:  "The web UI now uses the new key. Make a backup of its file.",
		Words: "key rotate", Fields: []Field{{
			Name: "overlap", Label: "The old key expires", Kind: Choice,
			Options: []Option{{"7d", "in seven days"}, {"0s", "immediately, because somebody else may have it"}},
		}, {
			Name: "passphrase", Label: "New passphrase", Hint: "Leave it empty to keep the present one.", Kind: Secret, Use: Aside, Optional: true,
		}},
	}}
}
