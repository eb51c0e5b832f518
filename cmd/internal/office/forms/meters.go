package forms

// notRead stands in example sheets for a start. It is no number, so a sheet that keeps it is refused.
const notRead = "READ IT"

// meterForms add meters and change their terms. A start is never proposed, except from the meter's own readings.
func meterForms() []Form {
	meter := Field{Name: "meter", Label: "Meter", Kind: Given}
	capacity := Field{Name: "capacity", Label: "Capacity", Measure: Quantity, Hint: "The most that it can count in an hour, with its unit, such as 8 kW."}
	interval := Field{Name: "interval", Label: "Time between readings", Hint: "Such as 15m or 1h.", Optional: true}
	start := Field{
		Name: "start", Label: "Start", Measure: Quantity,
		Hint: "What the device showed when its units began to count, with its unit, such as kWh. Everything above it is paid.",
	}
	countsFrom := Field{Name: "counts-from", Label: "Counts from", Hint: "A day or a time in UTC, as YYYY-MM-DD or YYYY-MM-DD HH:MM."}
	until := Field{
		Name: "until", Label: "Last day",
		Hint: "As YYYY-MM-DD, in UTC. If the meter still sends, choose a day by whose end the other admins will have signed, " +
			"since a later reading makes this fail. If it has stopped, you can write now.",
	}
	return []Form{{
		ID: "add-meter", Title: "Add a meter", Group: groupSetUp, Roles: admins,
		About: "Its first reading sets the start: what the device counted before is not paid.",
		Then:  approval + " Then the provider connects its gateway.",
		Words: "meter register --post", Fields: []Field{
			{Name: "meter", Label: "Name of the meter", Hint: "In lower case and without spaces, such as roof-7. Its gateway sends under this name."},
			{Name: "provider", Label: "Provider, who is paid", Suggests: "provider"},
			{Name: "payer", Label: "Payer", Suggests: "payer"},
			{Name: "market", Label: "Market", Suggests: "market"},
			capacity, interval,
			{Name: "decimals", Label: "Decimal places", Hint: "A market of MWh needs them: 6 for a meter that counts Wh.", Optional: true},
			folded(countsFrom), folded(start),
		},
	}, {
		ID: "meters", Title: "Register meters from a sheet", Group: groupSetUp, Roles: admins, Then: approval,
		About: "This also changes registered meters. The first reading of a new meter sets its start.",
		Example: [][]string{
			{"meter", "market", "provider", "payer", "capacity", "interval"},
			{"roof-7", "energy", "sunny", "city", "8kW", "15m"},
		},
		FundAbout: "This also changes registered meters. The start is what a meter showed when it began to count, or zero " +
			"if the company reports monthly totals. A house is a meter that counts to 1, from zero.",
		FundExample: [][]string{
			{"meter", "market", "provider", "payer", "capacity", "interval", "decimals", "counts from", "start", "highest"},
			{"m-000123", "mwh", "sola", "grant", "2kW", "1h", "6", "2026-11-01", notRead, ""},
			{"house-17", "connections", "sola", "grant", "1", "1h", "0", "2026-11-01", notRead, "1"},
		},
		Words: "meter set --post", Fields: []Field{{Name: "file", Label: "Sheet of meters", Kind: File}, {Name: "tz", Seldom: true}},
	}, {
		ID: "exchange", Title: "Exchange the device", Roles: admins, Then: approval,
		About: "After an exchange, the meter counts on from the first value of the new one. " +
			"Let the old device's last reading count first: what it counted later is never paid.",
		Words: "meter exchange --post", Fields: []Field{
			meter,
			{
				Name: "register", Label: "First value of the new device", Measure: Quantity,
				Hint: "What its own display showed, not the last value of the old one. It is paid for what it counts from there.",
			},
			{Name: "measured-at", Label: "When it showed this value", Hint: "In UTC, as YYYY-MM-DD HH:MM, or such as 2h ago."},
		},
	}, {
		ID: "change-meter", Title: "Change the meter", Roles: admins, Then: approval,
		About: "All that you leave empty stays.",
		Words: "meter set --post", Fields: []Field{
			meter, optional(capacity), interval,
			{Name: "until", Label: "Last day", Hint: "As YYYY-MM-DD, in UTC. With none, a retired meter counts again.", Seldom: true},
		},
	}, {
		ID: "start-meter", Title: "Correct the start", Roles: admins, Then: approval,
		About: "This is possible until a reading is paid.",
		Words: "meter set --post", Fields: []Field{meter, start, countsFrom},
	}, {
		ID: "retire-meter", Title: "Retire the meter", Roles: admins, Then: approval,
		About: "Readings that are measured later are refused. Earlier ones are still paid.",
		Words: "meter retire --post", Fields: []Field{meter, until},
	}}
}

func marketForms() []Form {
	return []Form{{
		ID: "price", Title: "Set the price", Roles: admins, Then: approval,
		About: "The other rules of the market stay, and so do the prices of agreements. The review shows from when it applies.",
		Words: "market set --post", Fields: []Field{
			{Name: "market", Label: "Market", Kind: Given},
			{Name: "unit-price", Label: "New price", Measure: Price, Hint: "Write cents after a decimal point."},
			{Name: "activation-in", Label: "Not before", Hint: "Such as 14d, to give notice. Otherwise it applies as soon as possible.", Optional: true},
			{
				Name: "from-start", Label: "It is the market's first price (--from-start)", Kind: Switch,
				Hint: "It then applies immediately, also to earlier readings. This is possible until the market credits one.",
			},
		},
	}}
}
