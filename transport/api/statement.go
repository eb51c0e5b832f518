package api

// Statement shows how the money of a provider or payer changed in a period. The closing balance is the
// opening balance with all movements, and the opening balance of the next period.
type Statement struct {
	Page
	Account     string            `json:"account" doc:"the provider or payer"`
	DisplayName string            `json:"display_name,omitempty" doc:"name for people, beside the id" example:"Green Credit Union"`
	Role        string            `json:"role" enum:"provider,payer"`
	Asset       string            `json:"asset"`
	From        string            `json:"from" doc:"first day, in UTC" example:"2026-11-01"`
	Until       string            `json:"until" doc:"the day after the last one, in UTC" example:"2026-12-01"`
	Now         int64             `json:"now" doc:"current replicated time, unix ms"`
	Opening     StatementBalance  `json:"opening" doc:"at the beginning of the first day"`
	Closing     StatementBalance  `json:"closing" doc:"at the end of the last day, or now"`
	Sums        []StatementSum    `json:"sums" doc:"of the whole period, by reason"`
	Months      []StatementPart   `json:"months,omitempty" doc:"months with movements; only on the first page"`
	Days        []StatementPart   `json:"days,omitempty" doc:"days with movements; only on the first page"`
	Movements   []Movement        `json:"movements" doc:"in order; only these are paged"`
	Notices     []StatementNotice `json:"notices,omitempty" doc:"in order; only with list=notices, which pages them instead of the movements"`

	// Only GET /v1/providers/{provider}/statement, a deprecated name of the position, fills the fields below.

	// Deprecated: use [Position].
	Provider string `json:"provider,omitzero" hidden:"true"`
	// Deprecated: use [Position].
	Active bool `json:"active,omitzero" hidden:"true"`
	// Deprecated: use [Position].
	Height Uint64 `json:"height,omitzero" hidden:"true"`
	// Deprecated: use [Position].
	Totals PositionTotals `json:"totals,omitzero" hidden:"true"`
	// Deprecated: use [Position].
	Accounts []Account `json:"accounts,omitzero" hidden:"true"`
	// Deprecated: use [Position].
	Markets []PositionMarket `json:"markets,omitzero" hidden:"true"`
	// Deprecated: use [Position].
	Lines []Settlement `json:"lines,omitzero" hidden:"true"`
}

// StatementBalance is the money of a provider or payer at one moment, in minor units.
type StatementBalance struct {
	Total string `json:"total"`
	Held  string `json:"held" doc:"the part of the total that is held until dispute windows end; always 0 for a payer"`
}

// StatementSum adds up the movements for one reason.
type StatementSum struct {
	Reason    string `json:"reason" enum:"deposit,settlement,refund,bond,fine,withdrawal,disbursement,debit"`
	Movements Uint64 `json:"movements" doc:"how many there are"`
	In        string `json:"in" doc:"minor units that came in"`
	Out       string `json:"out" doc:"minor units that went out"`
}

// StatementPart has the sums of a month or day.
type StatementPart struct {
	Period  string           `json:"period" example:"2026-11-03"`
	Closing StatementBalance `json:"closing"`
	Sums    []StatementSum   `json:"sums"`
}

// Movement is a change of the balance, with the receipt that proves it.
type Movement struct {
	Leaf       Uint64 `json:"leaf" doc:"its receipt: /v1/receipts/{leaf}"`
	Final      bool   `json:"final" doc:"whether a proof of the receipt exists"`
	At         int64  `json:"at" doc:"replicated time, unix ms"`
	Reason     string `json:"reason" enum:"deposit,settlement,refund,bond,fine,withdrawal,disbursement,debit"`
	Amount     string `json:"amount" doc:"minor units; below zero if the money left the account"`
	Balance    string `json:"balance" doc:"after the movement"`
	Text       string `json:"text" doc:"the cause in words"`
	Other      string `json:"other,omitempty" doc:"the provider or payer on the other side"`
	Meter      string `json:"meter,omitempty"`
	Settlement string `json:"settlement,omitempty" example:"energy/12"`
	Reference  string `json:"reference,omitempty" doc:"of the bank transfer"`
}

// StatementNotice is an event of an account that moved no money.
type StatementNotice struct {
	Leaf       Uint64 `json:"leaf" doc:"its receipt: /v1/receipts/{leaf}"`
	At         int64  `json:"at" doc:"replicated time, unix ms"`
	Event      string `json:"event" doc:"cut: an agreement took units out of a settlement. owed: the account lacked the money for a debit or a lost payout, or a provider owes a correction. dropped: it no longer owes that. gap: a late reading got the lowest price of a series"`
	Text       string `json:"text" doc:"the event in words"`
	Meter      string `json:"meter,omitempty"`
	Settlement string `json:"settlement,omitempty" example:"energy/12"`
	Reference  string `json:"reference,omitempty" doc:"of the debit, the payout or the correction"`
}

// StatementMeters has the money of a provider or payer in one month, by meter.
type StatementMeters struct {
	Page
	Account string           `json:"account"`
	Month   string           `json:"month" doc:"in UTC" example:"2026-11"`
	Meters  []StatementMeter `json:"meters"`
}

// StatementMeter is what a meter brought to its provider or cost its payer.
type StatementMeter struct {
	Meter       string `json:"meter"`
	Market      string `json:"market"`
	Settlements Uint64 `json:"settlements" doc:"how many were paid"`
	Units       string `json:"units" doc:"settled, in unit" example:"18.5"`
	Unit        string `json:"unit" example:"kWh"`
	Amount      string `json:"amount" doc:"minor units, without refunds; below zero for a payer"`
	Refunds     string `json:"refunds" doc:"minor units after disputes and corrections; below zero for a provider"`
	Outside     string `json:"outside,omitempty" doc:"units outside the dates of the agreement, which are never paid"`
	Waiting     string `json:"waiting,omitempty" doc:"units above the ceiling of the agreement, which waited after the last settlement of the month"`
	Lost        string `json:"lost,omitempty" doc:"restored units above the ceiling that could not wait, because the meter was rebased"`
}

// StatementReadings lists the closed readings of a provider.
type StatementReadings struct {
	Page
	Account  string    `json:"account"`
	Readings []Reading `json:"readings" doc:"in the order in which they closed; cause says why a reading credits nothing"`
}

// Payer is somebody who pays for what was delivered, with the money for it. Amounts are minor units.
type Payer struct {
	Payer       string `json:"payer"`
	DisplayName string `json:"display_name,omitempty" doc:"name for people, beside the id" example:"City of Harbour"`
	Balance     string `json:"balance"`
	Unsettled   string `json:"unsettled" doc:"price of credited readings that wait for their settlement; it cannot be withdrawn"`
	Receivable  string `json:"receivable" doc:"price of settlements for which the balance does not suffice"`
	LastsMs     *int64 `json:"lasts_ms,omitempty" doc:"how long the balance lasts if the next settlements cost as much as those that are not released yet; absent if these are too few"`
}

// Payers is a page of payers.
type Payers struct {
	Page
	Payers  []Payer `json:"payers"`
	Count   Uint64  `json:"count" doc:"number of payers that the caller may read, on all pages; 0 without soonest"`
	Balance string  `json:"balance,omitempty" doc:"what all of them have together; only with soonest"`
}

// PayerPosition shows where the money of a payer is now. Amounts are minor units.
type PayerPosition struct {
	Facts
	Payer       string `json:"payer"`
	Asset       string `json:"asset"`
	Now         int64  `json:"now" doc:"current replicated time, unix ms"`
	Balance     string `json:"balance"`
	Unsettled   string `json:"unsettled" doc:"price of credited readings that wait for their settlement; it cannot be withdrawn"`
	Receivable  string `json:"receivable" doc:"price of settlements for which the balance does not suffice"`
	Settlements Uint64 `json:"settlements" doc:"number of these settlements"`
	Disputed    string `json:"disputed" doc:"paid for units that open disputes concern"`
	LastsMs     *int64 `json:"lasts_ms,omitempty" doc:"how long the balance lasts if the meters continue at the rate of the settlements that are not released yet; absent if these are too few"`
}
