package api

// BankLine is one entry of a bank account, as the admins have recorded it. It exists from protocol version 4 on.
type BankLine struct {
	Line        string `json:"line" doc:"its key: the day, the bank account, the amount with its sign, and the number"`
	BankAccount string `json:"bank_account"`
	Day         string `json:"day" doc:"of the bank's booking, as 2027-01-31"`
	Credit      bool   `json:"credit,omitempty" doc:"the money came in"`
	Amount      string `json:"amount"`
	Number      uint32 `json:"number" doc:"counts the account's lines of this day, direction and amount, from 0"`
	Revision    uint32 `json:"revision" doc:"counts its changes, from 1; a command that changes it states this as seen"`
	State       string `json:"state" enum:"undecided,decided,void" doc:"an undecided debit holds back the payouts of its accounts, and without any or with bookings those of its amount and of its unexplained part"`
	ID          string `json:"id,omitempty" doc:"the bank's reference"`
	Format      string `json:"format,omitempty" doc:"the kind of file that has this reference"`
	Balance     string `json:"balance,omitempty" doc:"after the line, with a minus sign if the bank account is overdrawn"`
	Text        string `json:"text,omitempty" doc:"the bank's words; only an undecided line has them"`

	Accounts []string  `json:"accounts,omitempty" doc:"whom a debit may have paid"`
	Bookings []Booking `json:"bookings"`
}

// Booking is what the books make of a part of a line of the bank.
type Booking struct {
	Kind      string `json:"kind" enum:"deposit,failed,noted_in,debit,paid,noted_out" doc:"the first three count as money that came in; a noted booking changes nothing"`
	Amount    string `json:"amount"`
	Reference string `json:"reference,omitempty"`
	Account   string `json:"account,omitempty"`
}

// BankLines is a page of the bank's lines, by key, and so by day.
type BankLines struct {
	Page
	Lines []BankLine `json:"lines"`
}

// BankStatement is a recorded statement of the bank, or a part of a long one.
type BankStatement struct {
	Leaf        Uint64       `json:"leaf" doc:"of its receipt"`
	At          int64        `json:"at" doc:"when it was recorded, in unix ms"`
	BankAccount string       `json:"bank_account"`
	Opening     *BankBalance `json:"opening,omitempty" doc:"the balance before its first line, with that line's day"`
	Closing     *BankBalance `json:"closing,omitempty" doc:"the balance after its last line"`
}

// BankBalance is the balance of a bank account at one end of a statement.
type BankBalance struct {
	Day    string `json:"day"`
	Amount string `json:"amount" doc:"with a minus sign if the bank account is overdrawn"`
}

// BankStatements is a page of the recorded statements, in the order in which they were recorded.
type BankStatements struct {
	Page
	Statements []BankStatement `json:"statements"`
}
