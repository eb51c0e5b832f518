package forms

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// The roles that several forms share.
var (
	admins    = []string{genesis.RoleAdmin}
	companies = []string{genesis.RoleProvider}
	verifiers = []string{genesis.RoleOracle}
	payers    = []string{genesis.RolePayer}
	parties   = []string{genesis.RoleProvider, genesis.RolePayer}
	provers   = []string{genesis.RoleAdmin, genesis.RoleAuditor, genesis.RoleProvider}
	everybody = []string{genesis.RoleAdmin, genesis.RoleAuditor, genesis.RoleOracle, genesis.RolePayer, genesis.RoleProvider}
)

// The fields that several forms share.
var (
	month         = Field{Name: "month", Label: "Month of delivery", Kind: Month}
	oneClaim      = Field{Name: "object", Label: "Claim", Kind: Given, Use: Argument, Optional: true}
	orMonth       = Field{Name: "month", Label: "Month of delivery", Kind: Month, Unless: "object"}
	filledSheet   = Field{Name: "sheet", Label: "The filled sheet", Kind: File, Use: Argument}
	note          = Field{Name: "note", Label: "Note, which stays in the journal", Optional: true}
	reason        = Field{Name: "reason", Label: "Reason"}
	amount        = Field{Name: "amount", Label: "Amount", Hint: "Such as 1500.00, without commas"}
	account       = Field{Name: "account", Label: "Account", Hint: "payer/NAME, provider/NAME or treasury", Suggests: "account"}
	bankReference = Field{Name: "reference", Label: "The bank's reference", Hint: "Each reference counts once."}
	statementFile = Field{Name: "statement", Label: "The bank's statement", Hint: "CSV, xlsx, camt or MT940, also several in a zip archive.", Kind: File}
	drawnSamples  = Field{Name: "sample", Label: "The drawn samples (--sample)", Hint: "The verifier's last file of each month, if they drew a sample.", Kind: Samples, Optional: true}
	reviewMapping = Field{Name: "review-mapping", Label: "Check the columns again (--review-mapping)", Kind: Switch, Seldom: true}
	sheetFormat   = Field{Name: "ending", Label: "Format", Kind: Choice, Use: Aside, Options: []Option{{"xlsx", "Excel (xlsx)"}, {"csv", "CSV"}}}
)

// object returns the field for the object on whose page a form stands.
func object(label string) Field {
	return Field{Name: "object", Label: label, Kind: Given, Use: Argument}
}

func optional(f Field) Field {
	f.Optional = true
	return f
}

func folded(f Field) Field {
	f.Optional, f.Seldom = false, true
	return f
}

// seldom returns a field for each of some flags. A refusal names the flag if a file needs it.
func seldom(flags ...string) []Field {
	return words.Each(flags, func(name string) Field { return Field{Name: name, Seldom: true} })
}

func companyFileOptions() []Field {
	settings := words.Each(intervals.Settings(), func(s intervals.Setting) string { return s.Name })
	return slices.Concat([]Field{reviewMapping}, seldom("save-format", "format"), seldom(settings...))
}

func statementFields() []Field {
	return append([]Field{statementFile}, readingOptions("iban", "bank-account")...)
}

// readingOptions returns the fields that say how the file of a bank is read, with those for some further flags.
func readingOptions(flags ...string) []Field {
	settings := words.Each(bankstatement.Settings(), func(s bankstatement.Setting) string { return s.Name })
	return slices.Concat([]Field{reviewMapping}, seldom("save-bank-format", "bank-format"), seldom(flags...), seldom(settings...))
}

// payingAccount returns the fields of a SEPA file. They are optional, since "tallyvault use" may have saved them.
func payingAccount() []Field {
	const hint = "A SEPA file needs it. An empty field stands for the one that this computer has saved, if any."
	return append([]Field{
		{Name: "holder", Label: "Holder of the paying account", Hint: hint, Optional: true, Saved: true},
		{Name: "iban", Label: "IBAN of the paying account", Hint: hint, Optional: true, Saved: true},
	}, seldom("bic", "holder-address")...)
}
