package fsm

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// UnsupportedWord is a word in a payload that the closed list of its member does not have.
type UnsupportedWord struct {
	Member, Word string
	Allowed      []string
}

// Error names the member and the words that it accepts.
func (u *UnsupportedWord) Error() string {
	if u.Word == "" {
		return fmt.Sprintf("%s is empty: it must be %s", u.Member, phrase.List(u.Allowed, "or"))
	}
	return fmt.Sprintf("%s %.100q is not supported: it must be %s", u.Member, u.Word, phrase.List(u.Allowed, "or"))
}

func (u *UnsupportedWord) refusal() *Refusal {
	return refuse(MalformedPayload, Field{"field", u.Member}, Field{"reason", "unsupported"}, Field{"allowed", phrase.List(u.Allowed, "or")})
}

// CheckWords checks the members of a payload that accept only the words of a closed list,
// which is in their tag `enum`. payload is a pointer to a payload. No later state makes
// another word valid. So signers call it before they sign, and leaders before they log a
// command.
func CheckWords(payload any) *UnsupportedWord {
	if wrong := checkWords(reflect.ValueOf(payload)); wrong != nil {
		return wrong
	}
	b, ok := payload.(*RegisterPrincipal)
	if !ok {
		return nil
	}
	// The tag has the scopes of all roles.
	allowed := append([]string{ScopeRead}, RoleScopes(b.Role)...)
	for _, scope := range b.Scopes {
		if !slices.Contains(allowed, scope) {
			return &UnsupportedWord{Member: "scopes", Word: scope, Allowed: allowed}
		}
	}
	return nil
}

func checkWords(v reflect.Value) (wrong *UnsupportedWord) {
	eachText(v, "", 0, func(text string, tag reflect.StructTag, _ int) {
		list, closed := tag.Lookup("enum")
		if !closed || wrong != nil {
			return
		}
		member, option, _ := strings.Cut(tag.Get("json"), ",")
		if allowed := strings.Split(list, ","); !slices.Contains(allowed, text) && (text != "" || !strings.HasPrefix(option, "optional")) {
			wrong = &UnsupportedWord{Member: member, Word: text, Allowed: allowed}
		}
	})
	return wrong
}

// eachText visits the texts of a payload. row is the place in the outermost list, from 1, or 0.
func eachText(v reflect.Value, tag reflect.StructTag, row int, visit func(text string, tag reflect.StructTag, row int)) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			eachText(v.Elem(), tag, row, visit)
		}
	case reflect.Slice:
		for i := range v.Len() {
			eachText(v.Index(i), tag, cmp.Or(row, i+1), visit)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			eachText(v.Field(i), v.Type().Field(i).Tag, row, visit)
		}
	case reflect.String:
		visit(v.String(), tag, row)
	default:
	}
}

// Flaw is a refusal that a payload gets in every state of a cluster.
type Flaw struct {
	*Refusal
	Row   int    // in the list of the payload, from 1; 0 if the flaw is in no row
	Value string // of the member that the refusal names, if that is a text
}

// CheckForm makes those checks of a command's rule that need no state, so that nobody signs in vain. payload is a
// pointer to a payload. With a genesis, it also checks the limits of that cluster. In a list of payments, one flawed
// row is a flaw too, although the cluster would record the others.
func CheckForm(payload any, g *genesis.Signed) (flaw *Flaw) {
	v := reflect.ValueOf(payload)
	eachText(v, "", 0, func(text string, tag reflect.StructTag, row int) {
		if member, _, _ := strings.Cut(tag.Get("json"), ","); flaw == nil && tag.Get("form") == "id" && !oracle.ValidID(text) {
			flaw = &Flaw{malformedField(member, oracle.ReasonMalformedID), row, text}
		}
	})
	if wrong := CheckWords(payload); flaw == nil && wrong != nil {
		flaw = &Flaw{wrong.refusal(), 0, wrong.Word}
	}
	if flaw != nil {
		return flaw
	}
	row, refusal := checkRows(payload)
	if refusal = cmp.Or(refusal, checkTexts(payload), checkNumbers(payload), checkAgainst(payload, g)); refusal == nil {
		return nil
	}
	flaw = &Flaw{Refusal: refusal, Row: row}
	eachText(v, "", 0, func(text string, tag reflect.StructTag, at int) {
		if member, _, _ := strings.Cut(tag.Get("json"), ","); at == row && member == refusal.Field("field") {
			flaw.Value = text
		}
	})
	return flaw
}

// checkRows checks the list of a payload, and returns the first row with a flaw, from 1.
func checkRows(payload any) (int, *Refusal) {
	each := func(n int, check func(i int) *Refusal) (int, *Refusal) {
		for i := range n {
			if refusal := check(i); refusal != nil {
				return i + 1, refusal
			}
		}
		return 0, nil
	}
	switch b := payload.(type) {
	case *RegisterMeters:
		if refusal := checkMeterCount(len(b.Meters)); refusal != nil {
			return 0, refusal
		}
		return each(len(b.Meters), func(i int) *Refusal {
			row := b.Meters[i]
			switch {
			case slices.ContainsFunc(b.Meters[:i], func(other MeterRow) bool { return other.Meter == row.Meter }):
				return malformedField("meter", treasury.ReasonTwice)
			case b.ExpiresAt > 0 && row.CountsFrom > b.ExpiresAt:
				return outOfRange("counts_from")
			}
			return fromOracle(row.meter(b.Market, 0).Validate())
		})
	case *SetMeters:
		if refusal := checkMeterCount(len(b.Meters)); refusal != nil {
			return 0, refusal
		}
		return each(len(b.Meters), b.checkRow)
	case *Correct:
		return b.checkForm()
	case *RecordStatement:
		return b.checkForm()
	case *TakeTransfers:
		return 0, b.checkForm()
	case *AttestPrices:
		return 0, fromOracle(oracle.Prices(b.PriceSteps).Validate())
	case *SetPrices:
		return 0, fromOracle(oracle.ValidateSetPrices(oracle.Prices(b.PriceSteps), b.Highest))
	case *Recall:
		return 0, fromTreasury(treasury.ValidateRecalls(treasuryIDs(b.Withdrawals)))
	case *Payout:
		if len(b.Payouts) == 0 {
			return 0, PayoutRow{b.Withdrawal, b.Reference, b.PaymentTerms}.checkForm()
		}
		if refusal := checkList("payouts", len(b.Payouts), PayoutResult{b.Withdrawal, b.Reference, "", b.PaymentTerms}); refusal != nil {
			return 0, refusal
		}
		return each(len(b.Payouts), func(i int) *Refusal { return b.Payouts[i].checkForm() })
	case *RecordPayout:
		if len(b.Results) > 0 {
			return 0, checkList("results", len(b.Results), PayoutResult{b.Withdrawal, b.Reference, b.Result, b.PaymentTerms})
		}
	case *Dispute:
		return 0, checkDisputes(len(b.Disputes), b.Note)
	case *Agree:
		return 0, checkDisputes(len(b.Disputes), "")
	case *Resolve:
		return 0, checkDisputes(len(b.Resolutions), b.Note)
	}
	return 0, nil
}

// checkTexts checks the free texts of a payload.
func checkTexts(payload any) *Refusal {
	switch b := payload.(type) {
	case *Veto:
		return checkReason(b.Reason)
	case *Pause:
		return checkReason(b.Reason)
	case *Rollback:
		return checkReason(b.Reason)
	case *SetProvider:
		return checkReason(b.Reason)
	case *Deposit:
		return cmp.Or(checkReference(b.Reference), b.checkTarget())
	case *Withdraw:
		return checkWithdrawal(b.Payee, b.Amount)
	case *SetAccount:
		return fromTreasury(treasury.ValidateAddress(b.Address))
	case *Debit:
		return b.checkForm()
	case *SetPayee:
		return fromTreasury(treasury.Payee{Name: b.Payee, Address: b.Address}.Validate())
	case *SetDisplayName:
		return checkNameForm(b.DisplayName)
	case *RegisterPrincipal:
		_, refusal := checkScopes(b.Role, b.Scopes)
		return cmp.Or(refusal, checkNameForm(b.DisplayName))
	case *RaiseRules:
		if b.Release != "" && !validRelease(b.Release) {
			return outOfRange("release")
		}
	}
	return nil
}

// checkNumbers checks the numbers of a payload, and its parts that other packages define.
func checkNumbers(payload any) *Refusal {
	switch b := payload.(type) {
	case *Propose:
		return b.validate()
	case *Amend:
		return b.validate()
	case *RotateKey:
		return b.checkOverlap()
	case *SetMarket:
		_, _, refusal := SilentOracles(b.Market, nil)
		return refusal
	case *SetOracleWeight:
		if b.Weight > oracle.MaxWeight {
			return limitExceeded(oracle.LimitWeight, oracle.MaxWeight)
		}
	case *SetAgreement:
		return fromOracle(b.Agreement().Validate())
	case *SetBudget:
		return fromTreasury(b.budget().Validate())
	case *SetHouse:
		return fromTreasury(treasuryHouse(b.House).Validate())
	case *SetAsset:
		if b.Asset.Validate() != nil {
			return refuse(InvalidTarget, Field{"reason", "money"})
		}
	case *SetWitnesses:
		if _, err := b.Outside(); err != nil {
			return refuse(InvalidTarget, Field{"reason", reasonWitnesses})
		}
	}
	return nil
}

// checkAgainst checks a payload against the limits that a genesis sets for ever.
func checkAgainst(payload any, g *genesis.Signed) *Refusal {
	if g == nil {
		return nil
	}
	switch b := payload.(type) {
	case *SetMarket:
		return b.checkWindow(g)
	case *SetAdminRules:
		return AdminRules{Threshold: b.Threshold, DelayEpochs: b.DelayEpochs}.check(g)
	case *SetTreasury:
		return cmp.Or(b.checkWindow(g), fromTreasury(treasuryParams(b.Treasury, g.EpochBlocks).Validate()))
	case *RegisterPrincipal:
		_, refusal := checkPossession(genesis.Possession{Cluster: g.Cluster, Principal: b.Principal, Role: b.Role, Key: b.PublicKey}, &b.Proof)
		return refusal
	}
	return nil
}

func (r PayoutRow) checkForm() *Refusal {
	if r.IsUnrequested() {
		return cmp.Or(checkReference(r.Reference), checkWithdrawal(r.Payee, r.Amount))
	}
	return checkReference(r.Reference)
}

func checkWithdrawal(payee string, amount Amount) *Refusal {
	if payee == "" {
		return outOfRange("payee")
	}
	return cmp.Or(checkPayee(payee), checkAmount(amount))
}

func checkAmount(amount Amount) *Refusal {
	if amount.IsZero() {
		return refuse(InvalidTarget, Field{"reason", treasury.ReasonZeroAmount})
	}
	return nil
}

// checkTarget refuses a deposit that no account can take.
func (b *Deposit) checkTarget() *Refusal {
	target := treasury.AccountID(b.Account)
	_, owner, owned := strings.Cut(b.Account, "/")
	switch {
	case b.checkOwnAccount() != nil:
		return b.checkOwnAccount()
	case !target.Spendable() || owned && !oracle.ValidID(owner):
		return refuse(InvalidTarget, Field{"reason", treasury.ReasonUnknownAccount}, Field{"account", clip(b.Account)})
	case b.Asset != treasury.Asset:
		return refuse(InvalidTarget, Field{"reason", "asset"}, Field{"asset", treasury.Asset})
	}
	return checkAmount(b.Amount)
}

func (b *DisbursementBody) validate() *Refusal {
	body, refusal := b.Body()
	return cmp.Or(refusal, fromTreasury(body.Validate()))
}
