package api

// Page is the common part of all lists.
type Page struct {
	Facts
	Next string `json:"next,omitempty" doc:"pass it as after= or before=, whichever the endpoint has, to get the next page; absent on the last page"`
}

// Paged is a page of a list of T.
type Paged[T any] interface {
	// Items returns the items of the page, and the value of "after" for the next page, or "".
	Items() (items []T, next string)
}

func (p PaymentReceipts) Items() ([]Receipt, string)          { return p.Receipts, p.Next }
func (p Accounts) Items() ([]Account, string)                 { return p.Accounts, p.Next }
func (p Agreements) Items() ([]Agreement, string)             { return p.Agreements, p.Next }
func (p ClaimList) Items() ([]Claim, string)                  { return p.Claims, p.Next }
func (p ClaimRows) Items() ([]ClaimRow, string)               { return p.Rows, p.Next }
func (p Disputes) Items() ([]Dispute, string)                 { return p.Disputes, p.Next }
func (p Keys) Items() ([]Key, string)                         { return p.Keys, p.Next }
func (p Lanes) Items() ([]Lane, string)                       { return p.Lanes, p.Next }
func (p MarketHistory) Items() ([]MarketChange, string)       { return p.Changes, p.Next }
func (p Markets) Items() ([]Market, string)                   { return p.Markets, p.Next }
func (p Meters) Items() ([]Meter, string)                     { return p.Meters, p.Next }
func (p Payees) Items() ([]Payee, string)                     { return p.Payees, p.Next }
func (p BankLines) Items() ([]BankLine, string)               { return p.Lines, p.Next }
func (p BankStatements) Items() ([]BankStatement, string)     { return p.Statements, p.Next }
func (p Deposits) Items() ([]Deposit, string)                 { return p.Deposits, p.Next }
func (p Payouts) Items() ([]Payout, string)                   { return p.Payouts, p.Next }
func (p Providers) Items() ([]Provider, string)               { return p.Providers, p.Next }
func (p ProviderServices) Items() ([]ProviderService, string) { return p.Providers, p.Next }
func (p Readings) Items() ([]Reading, string)                 { return p.Readings, p.Next }
func (p RejectedReadings) Items() ([]Reading, string)         { return p.Readings, p.Next }
func (p Settlements) Items() ([]Settlement, string)           { return p.Settlements, p.Next }
func (p StatementMeters) Items() ([]StatementMeter, string)   { return p.Meters, p.Next }
func (p StatementReadings) Items() ([]Reading, string)        { return p.Readings, p.Next }
func (p Withdrawals) Items() ([]Withdrawal, string)           { return p.Withdrawals, p.Next }
