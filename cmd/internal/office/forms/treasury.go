package forms

// treasuryRuleForms decide whom the treasury may pay, and whether it pays at all.
func treasuryRuleForms() []Form {
	scope := Field{Name: "scope", Label: "Payments", Kind: Choice, Options: []Option{
		{"treasury", "those from the treasury"}, {"all", "all, also withdrawals and payouts"},
	}}
	return []Form{{
		ID: "payee", Title: "Add a payee", Group: groupMoney, Roles: admins,
		About: "Somebody outside whom the treasury may pay, such as an installer. Confirm the account with its owner over a second channel.",
		Then:  approval + " Then you can propose payments to this name.",
		Words: "treasury set-payee --post", Fields: []Field{
			{Name: "object", Label: "Short name", Hint: "In lower case and without spaces, such as acme.", Use: Argument},
			{Name: "address", Label: "Holder and account", Hint: "The holder's name, a comma, and the IBAN."},
		},
	}, {
		ID: "pause", Title: "Pause payments", Group: groupMoney, Roles: admins,
		About: "Your signature is enough, and it takes effect immediately. Only enough admins together can resume them.",
		Words: "treasury pause", Fields: []Field{scope, {Name: "reason", Label: "Reason", Hint: "Everybody can read it."}},
	}, {
		ID: "unpause", Title: "Resume payments", Roles: admins, Then: approval,
		About: "Payments that have become due during the pause then go out.",
		Words: "treasury unpause --post", Fields: []Field{scope},
	}}
}
