package forms

import (
	"slices"
)

// The headings of the page All forms.
const (
	groupMonth   = "The month"
	groupPaying  = "Pay"
	groupMoney   = "Money"
	groupSetUp   = "People, agreements and meters"
	groupReports = "Reports"
	groupKey     = "Your key"
)

// approval is the next step of a command that several admins sign.
const approval = "It takes effect when enough admins have approved it on their page Now, and any delay has passed."

func companyForms() []Form {
	payer := Field{Name: "payer", Label: "Payer", Hint: "Only if you have agreements with several.", Optional: true}
	results := Field{Name: "sheet", Label: "Your sheet or export", Kind: File, Use: Argument}
	return []Form{{
		ID: "template", Title: "Download a sheet with your meters", Group: groupMonth, Roles: companies,
		About: "It has a row for each meter, for you to fill in. You can also submit a sheet or an export of your own.",
		Then:  "Fill it in, and submit it.", Next: "submit",
		Words: "claim template", Out: "meters-{month}.{ending}", OnlyReads: true,
		Fields: []Field{month, sheetFormat, payer},
	}, {
		ID: "submit", Title: "Submit or correct a claim", Group: groupMonth, Roles: companies,
		About: "Only meter ids and units leave this computer. Until the verifier has signed, you can upload a corrected file.",
		Words: "claim submit", Fields: append([]Field{month, results, payer}, companyFileOptions()...),
	}}
}

func verifierForms() []Form {
	deduct := Field{
		Name: "deduct", Label: "Deduct the share that failed the visits", Kind: Switch,
		Hint: "After a sample: the rows that were not drawn lose the same share. You see it before you sign.",
	}
	otherSamples := drawnSamples
	otherSamples.Hint = "Only if they were drawn on another computer."
	return append(sampleForms(), Form{
		ID: "visits", Title: "Download the sheet to verify", Group: groupMonth, Roles: verifiers,
		About: "It has a row for each claimed meter. After a draw, it marks the meters to visit.",
		Then:  "Fill it in, and sign its verdicts.", Next: "sign-sheet",
		Words: "claim sheet", Out: "verify-{object}{month}.{ending}", OnlyReads: true,
		Fields: []Field{oneClaim, orMonth, otherSamples, sheetFormat},
	}, Form{
		ID: "sign-sheet", Title: "Sign the verdicts of a sheet", Group: groupMonth, Roles: verifiers,
		About: "To strike units out, lower Eligible and give a Reason: not_found, not_working, duplicate, ineligible or no_evidence. " +
			"The column Visit takes pass or a reason. A verdict is final.",
		Words: "claim sign", Fields: []Field{filledSheet, deduct, otherSamples},
	}, Form{
		ID: "approve-claim", Title: "Repeat another oracle's verdicts", Group: groupMonth, Roles: verifiers,
		About: "If two oracles must sign, the second can accept the verdicts of the first.",
		Words: "claim approve", Fields: []Field{oneClaim, orMonth},
	})
}

func sampleForms() []Form {
	return []Form{{
		ID: "request-sample", Title: "Request a sample", Group: groupMonth, Roles: verifiers,
		About: "This step is optional. One file goes to the payer and back, so that nobody can steer the choice of the meters to visit.",
		Then:  "Send this file to the payer. With their response, you draw the sample.",
		Words: "claim sample", Out: "sample-request-{month}",
		Fields: []Field{
			month,
			{Name: "count", Label: "Meters to visit", Hint: "For each claim and market."},
			{
				Name: "visits", Label: "Lists of customers", Kind: Files, Optional: true,
				Hint: "One sheet from each company, with a row for each claimed meter. Select them all together. This computer keeps a copy.",
			},
			{Name: "market", Label: "Only this market", Seldom: true, Suggests: "market"},
		},
	}, {
		ID: "answer-sample", Title: "Answer a request for a sample", Group: groupMonth, Roles: payers,
		About: "You add random numbers to the verifier's file, so that the verifier cannot steer the choice.",
		Then:  "Send this file back to the verifier.",
		Words: "claim sample", Fields: []Field{
			{Name: "sample-answer", Label: "The verifier's request", Kind: Samples, Use: Argument},
			{Name: "redraw", Label: "Allow a second draw (--redraw)", Hint: "The proof will say so.", Kind: Switch, Seldom: true},
		},
	}, {
		ID: "draw-sample", Title: "Draw the sample", Group: groupMonth, Roles: verifiers,
		About: "This takes the payer's answer, and shows the meters to visit.",
		Then:  "Send this file to the fund, for the proofs of this month.", Next: "visits",
		Words: "claim sample", Fields: []Field{{Name: "sample-drawn", Label: "The payer's answer", Kind: Samples, Use: Argument}},
	}}
}

// decidingForms work on the sheet of a claim after its verdict.
func decidingForms() []Form {
	return []Form{{
		ID: "rows", Title: "Download the rows of claims", Group: groupMonth, Roles: slices.Concat(provers, payers),
		About: "It has each meter with its verdict. Contests, decisions and corrections are written into this sheet.",
		Words: "claim sheet", Out: "claim-{object}{month}.{ending}", OnlyReads: true,
		Fields: []Field{oneClaim, orMonth, sheetFormat},
	}, {
		ID: "contest-sheet", Title: "Contest struck rows", Group: groupMonth, Roles: companies,
		About: "In the rows of your claim, write x or a number of units in the column Contest. " +
			"If you contest a visit, mark the rows with the reason sample too: they are not restored automatically.",
		Then:  "The admins decide it.",
		Words: "claim contest", Fields: []Field{filledSheet, note},
	}, {
		ID: "decide-sheet", Title: "Decide contests", Group: groupMonth, Roles: admins, Then: approval,
		About: "In the rows of a claim, write all, none or a number in the column Upheld.",
		Words: "claim decide --post", Fields: []Field{filledSheet, note},
	}, {
		ID: "correct-sheet", Title: "Correct accepted rows", Group: groupMonth, Roles: admins, Then: approval,
		About: "In the rows of a claim, lower Eligible to the units that count in the end. The company then owes the price of the others.",
		Words: "claim correct --post", Fields: []Field{filledSheet, note},
	}}
}

func reportForms() []Form {
	period := []Field{{Name: "from", Label: "First month", Kind: Month}, {Name: "until", Label: "Last month", Kind: Month}}
	only := []Field{
		{Name: "provider", Label: "Only this company", Seldom: true, Suggests: "provider"},
		{Name: "payer", Label: "Only this payer", Seldom: true, Suggests: "payer"},
	}
	return append([]Form{{
		ID: "proof", Title: "Get the proof", Roles: provers,
		About: "A page that checks itself, from the signed readings to the bank reference. It has no customer's name.",
		Then:  "Give the donor the page, and the genesis.",
		Words: "claim proof", Out: "proof-{object}", OnlyReads: true, Fields: []Field{object("Claim"), drawnSamples},
	}, {
		ID: "report", Title: "Get a report with proofs", Group: groupReports, Roles: provers,
		About: "For a donor: the totals of some months, with the proof of each claim.",
		Then:  "Give the donor this file, and the genesis. They unpack it, and open index.html.",
		Words: "claim proof", Out: "report-{from}-to-{until}", OnlyReads: true,
		Fields: slices.Concat(period, []Field{drawnSamples}, only),
	}, {
		ID: "results", Title: "Download the results", Group: groupReports, Roles: everybody,
		About: "A sheet with the units and the money of each claim.",
		Words: "claim list", Out: "results-{from}-to-{until}.{ending}", OnlyReads: true,
		Fields: slices.Concat(period, []Field{sheetFormat}, only),
	}, {
		ID: "chain", Title: "Download the committee's chain", Group: groupReports, Roles: provers,
		About: "Once a node was replaced, a donor needs it to check a proof with the CLI.",
		Words: "policy get --chain", Out: "chain.json", OnlyReads: true,
	}}, bookForms()...)
}
