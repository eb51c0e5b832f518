package forms

import "slices"

// disputeForms open a dispute about a settlement. The effect of a reason depends on the signer's side.
func disputeForms() []Form {
	settlement := object("Settlement")
	settlement.Hint = "Its market and number, such as energy/17"
	owed := Field{Name: "owed", Label: "Units that are owed", Hint: "For the whole settlement, with their unit, such as 40 kWh"}
	return []Form{{
		ID: "dispute", Title: "Dispute units that are not owed", Roles: slices.Concat(admins, payers),
		About: "Use this if the device really shows the reading, but the units were not delivered. The meter counts on from that reading. " +
			"If the device shows less, go back and dispute a false reading.",
		Then:  "The admins decide it next.",
		Words: "dispute open --reason=not_owed", Fields: []Field{settlement, owed, note},
	}, {
		ID: "dispute-false", Title: "Dispute a false reading", Roles: slices.Concat(admins, payers),
		About: "Use this if the device showed less than was sent. The meter then counts on from the true value, and the provider can be fined.",
		Then:  "The admins decide it next.",
		Words: "dispute open --reason=false_reading", Fields: []Field{settlement, owed, note},
	}, {
		ID: "dispute-excluded", Title: "Dispute the excluded units", Roles: companies,
		About: "Enter the credited units plus the excluded ones that you delivered, or nothing to claim all. If the admins uphold less than half, you lose any bond.",
		Then:  "The payer can agree. Otherwise the admins decide.",
		Words: "dispute open --reason=excluded", Fields: []Field{settlement, optional(owed), note},
	}, {
		ID: "dispute-own", Title: "Return an overpayment", Roles: companies,
		About: "If you were credited too much, this dispute returns the difference to the payer immediately. It cannot be undone. " +
			"If a reading was higher than the device, ask the payer to dispute it as false instead, or the true ones will be rejected.",
		Words: "dispute open --reason=not_owed", Fields: []Field{settlement, owed, note},
	}}
}

// decisionForms stand on the pages of their objects, whose templates have the fields and decide who sees them.
func decisionForms() []Form {
	payment, command, dispute, claim := object("Payment"), object("Command"), object("Dispute"), object("Claim")
	upheld := Field{Name: "upheld", Label: "Units that are upheld"}
	corrected := Field{Name: "reason", Label: "Reason", Optional: true}
	return []Form{
		{ID: "vote-for", Title: "Vote for a payment", Words: "treasury vote --verdict=approve", Fields: []Field{payment}},
		{ID: "vote-against", Title: "Vote against a payment", Words: "treasury vote --verdict=reject", Fields: []Field{payment}},
		{ID: "open-vote", Title: "Open the vote on a payment", Words: "treasury open", Fields: []Field{payment}},
		{ID: "confirm", Title: "Confirm a payment", Words: "treasury execute", Fields: []Field{payment}},
		{ID: "veto", Title: "Stop a payment", Roles: admins, Words: "treasury veto", Fields: []Field{payment, reason}},
		{ID: "rollback", Title: "Roll back a payment", Roles: admins, Words: "treasury rollback --post", Fields: []Field{payment, reason}},

		{ID: "approve", Title: "Approve a command", Roles: admins, Words: "command approve", Fields: []Field{command}},
		{ID: "decline", Title: "Decline a command", Roles: admins, Words: "command decline", Fields: []Field{command, reason}},
		{ID: "veto-command", Title: "Stop a command", Roles: admins, Words: "command veto", Fields: []Field{command, reason}},

		{ID: "uphold", Title: "Uphold a dispute", Roles: admins, Words: "dispute resolve --uphold --post", Fields: []Field{dispute, note, corrected}},
		{ID: "uphold-part", Title: "Uphold a part of a dispute", Words: "dispute resolve --post", Fields: []Field{dispute, note, upheld, corrected}},
		{ID: "dismiss", Title: "Dismiss a dispute", Roles: admins, Words: "dispute resolve --dismiss --post", Fields: []Field{dispute, note}},
		{ID: "agree", Title: "Agree with a dispute", Words: "dispute agree", Fields: []Field{dispute}},

		{ID: "xlsx", Title: "Download a sheet", Words: "claim sheet", Out: "{object}.xlsx", OnlyReads: true, Fields: []Field{claim}},
		{ID: "csv", Title: "Download a sheet", Words: "claim sheet", Out: "{object}.csv", OnlyReads: true, Fields: []Field{claim}},
	}
}
