package api

// Settlement is a payment from a payer to a provider for attested units.
type Settlement struct {
	Market         string    `json:"market"`
	Number         Uint64    `json:"number" doc:"consecutive within the market, from 1"`
	Status         string    `json:"status" doc:"held (in its dispute window), receivable (waiting for the payer's money), rehearsal (no money moves), released"`
	Meter          string    `json:"meter,omitempty"`
	Provider       string    `json:"provider,omitempty"`
	Payer          string    `json:"payer,omitempty"`
	Asset          string    `json:"asset,omitempty"`
	Readings       Uint64    `json:"readings,omitempty" doc:"number of readings"`
	FirstReading   Uint64    `json:"first_reading,omitempty"`
	LastReading    Uint64    `json:"last_reading,omitempty"`
	FromRegister   *Uint64   `json:"from_register,omitempty"`
	ToRegister     *Uint64   `json:"to_register,omitempty"`
	Delta          *Uint64   `json:"delta,omitempty" doc:"register units that count"`
	ExcludedBefore Uint64    `json:"excluded_before,omitempty" doc:"units of from_register that do not count"`
	ExcludedAfter  Uint64    `json:"excluded_after,omitempty" doc:"units of to_register that do not count"`
	FromMeasuredAt int64     `json:"from_measured_at,omitempty"`
	ToMeasuredAt   int64     `json:"to_measured_at,omitempty"`
	UnitPrice      *Uint64   `json:"unit_price,omitempty"`
	MeanPrice      bool      `json:"mean_price,omitempty" doc:"unit_price is the mean of a price series, by units"`
	Gross          string    `json:"gross,omitempty" doc:"minor units, including the fee"`
	Fee            string    `json:"fee,omitempty"`
	Net            string    `json:"net,omitempty"`
	Rehearsal      bool      `json:"rehearsal,omitempty"`
	Height         *Uint64   `json:"height,omitempty" doc:"height of the settlement, or of its newest settlement receipt"`
	ReleaseHeight  *Uint64   `json:"release_height,omitempty" doc:"height at which its dispute window ends"`
	Disputed       string    `json:"disputed,omitempty" doc:"part of the gross that open disputes concern; the rest is released on time"`
	Refunded       string    `json:"refunded,omitempty" doc:"part of the gross that the payer got back after disputes"`
	DisputedUnits  Uint64    `json:"disputed_units,omitempty" doc:"the register units of disputed"`
	ReclaimedUnits Uint64    `json:"reclaimed_units,omitempty" doc:"excluded units that no new dispute can claim, since one concerns them, has restored them or was denied; absent once it is released and has no open dispute"`
	RefundedUnits  Uint64    `json:"refunded_units,omitempty" doc:"the register units of refunded; absent once it is released and has no open dispute"`
	Corrected      string    `json:"corrected,omitempty" doc:"part of the gross that corrections clawed back after its release, collected or not"`
	ToRelease      string    `json:"to_release,omitempty" doc:"what the provider gets when the dispute window ends: the net amount without that part"`
	Disputes       uint32    `json:"disputes,omitempty" doc:"number of open disputes"`
	Restores       Uint64    `json:"restores,omitempty" doc:"the settlement that excluded these units, before a dispute was upheld"`
	Receipts       []Receipt `json:"receipts,omitempty" doc:"journal leaves about the settlement"`
	Notices        []Receipt `json:"notices,omitempty" doc:"notices about it; only in the response for a single settlement"`
	Agreed         bool      `json:"agreed,omitempty" doc:"an agreement gave it its price; absent once it is released"`
	Cut            *Cut      `json:"cut,omitempty" doc:"the units that an agreement took out of it"`

	Covers []CoveredReadings `json:"covers,omitempty" doc:"its readings in order of measuring; only in the response for a single settlement"`
}

// CoveredReadings are readings of a settlement, in order of measuring, that the same oracles accepted.
type CoveredReadings struct {
	Numbers     []Uint64 `json:"numbers"`
	AcceptedBy  []string `json:"accepted_by" doc:"the oracles that accepted them"`
	Excluded    Uint64   `json:"excluded,omitempty" doc:"the meter's excluded total from the first of these readings on, if oracles changed it"`
	ExcludedFor string   `json:"excluded_for,omitempty" doc:"why oracles changed it: a reason of attest, such as rate"`
}

// Settlements is a list of settlements.
type Settlements struct {
	Page
	Settlements []Settlement `json:"settlements"`
}

// OneSettlement is the answer about a single settlement.
type OneSettlement struct {
	Facts
	Settlement
}

// Account is a ledger account.
type Account struct {
	Account       string `json:"account"`
	DisplayName   string `json:"display_name,omitempty" doc:"name of its owner for people" example:"Green Credit Union"`
	Asset         string `json:"asset"`
	Debits        string `json:"debits" doc:"all amounts that ever left the account, in minor units"`
	Credits       string `json:"credits" doc:"all amounts that ever entered the account, in minor units"`
	Balance       string `json:"balance" doc:"credits minus debits; only external accounts can be negative"`
	External      bool   `json:"external,omitempty"`
	Owed          string `json:"owed,omitempty" doc:"money that cannot be withdrawn: of a payer, the price of credited readings that are not settled yet; of a provider, its unpaid fines"`
	OwedPayouts   string `json:"owed_payouts,omitempty" doc:"sum of the lost payouts, debits and corrections for which the account lacked the money; /v1/treasury/owed lists them"`
	PayoutAddress string `json:"payout_address,omitempty" doc:"the registered account of its owner: the only payment address to which it is paid"`
}

// Accounts is a list of accounts.
type Accounts struct {
	Page
	Accounts []Account `json:"accounts"`
}

// Opening is a page of the sums with which books begin on a day.
type Opening struct {
	Page
	Leaf     Uint64     `json:"leaf" doc:"the last receipt in these sums, or 0"`
	Accounts []Turnover `json:"accounts" doc:"without those that have no sums"`
}

// Turnover has the amounts that settlements, releases, disputes and fines have moved, in minor units.
type Turnover struct {
	Account string `json:"account"`
	Debits  string `json:"debits" doc:"out of the account"`
	Credits string `json:"credits" doc:"into it"`
}

// PaymentReceipts is a page of the receipts of deposits, disbursements and withdrawals.
type PaymentReceipts struct {
	Page
	Receipts []Receipt `json:"receipts"`
}

// SettledEvidence is a page of the receipts of several settlements.
type SettledEvidence struct {
	Page
	Bundle *Bundle `json:"bundle,omitempty" doc:"absent if there is no receipt"`
}

// SettledTogether has several settlements with their readings, and each command that submitted those once.
type SettledTogether struct {
	Facts
	Settlements []Settlement    `json:"settlements" doc:"the first of the named ones, as many as fit, with the leaves of their receipts and notices"`
	Readings    []Reading       `json:"readings" doc:"those of these settlements; with their text if you may not read their command"`
	Commands    []SignedCommand `json:"commands"`
}
