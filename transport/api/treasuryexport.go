package api

// ExportFormat is the value of the first member of every export.
const ExportFormat = "tallyvault treasury export v1"

// TreasuryExport is the complete state of the treasury after one log entry. It contains
// nothing that differs between nodes, so the same index gives the same bytes everywhere.
type TreasuryExport struct {
	Format         string                 `json:"format" enum:"tallyvault treasury export v1"`
	Cluster        string                 `json:"cluster" doc:"id of the cluster"`
	Era            string                 `json:"era"`
	Index          Uint64                 `json:"index" doc:"the last log entry that the export reflects"`
	Leaves         Uint64                 `json:"leaves" doc:"size of the journal after that entry; the receipts below it explain these balances"`
	Height         Uint64                 `json:"height"`
	TreasuryHeight Uint64                 `json:"treasury_height" doc:"height that does not advance while the treasury is paused"`
	Now            int64                  `json:"now" doc:"current replicated time, unix ms"`
	Paused         []string               `json:"paused" doc:"paused scopes"`
	Money          TreasuryMoney          `json:"money"`
	Owed           []Withdrawal           `json:"owed,omitempty" doc:"lost payouts, debits and corrections whose accounts lack the money, by account; the ledger does not have them yet"`
	Series         []ExportedSeries       `json:"series,omitempty" doc:"the markets with a price series"`
	Accounts       []Account              `json:"accounts" doc:"the whole ledger, by name"`
	Disbursements  []ExportedDisbursement `json:"disbursements" doc:"oldest proposal first"`
	Withdrawals    []Withdrawal           `json:"withdrawals" doc:"by id"`
	Epochs         []TreasuryFlow         `json:"epochs" doc:"epochs in which money moved, newest first"`
}

// ExportedSeries names a market whose settlements have mean prices.
type ExportedSeries struct {
	Market string `json:"market"`
	Unit   string `json:"unit" example:"MWh"`
	Start  int64  `json:"start" doc:"unix ms; a settlement that ends later has a mean as its unit price"`
}

// ExportedDisbursement is a disbursement, with the ballots while the vote is open.
type ExportedDisbursement struct {
	Disbursement
	Ballots []Ballot `json:"ballots,omitempty"`
}
