package review

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// kindSetting is the kind of the things that a cluster has once.
const kindSetting = "setting"

// subjectsOf returns the things that a multisig command changes. Two commands of one kind compete if they share one.
func subjectsOf(c *fsm.Command) []mention {
	registered := slices.DeleteFunc(mentionsOf(c), func(m mention) bool { return !m.isNew })
	return slices.Concat(registered, moneySubjects(c.Body()), marketSubjects(c.Body()), memberSubjects(c.Body()))
}

func moneySubjects(body any) []mention {
	switch b := body.(type) {
	case *fsm.Rollback:
		return needs(api.KindDisbursement, hex.EncodeToString(b.Disbursement[:]))
	case *fsm.Payout:
		return withdrawalSubjects(words.Each(words.PayoutRows(b), func(row fsm.PayoutRow) [32]byte { return row.Withdrawal }))
	case *fsm.RecordPayout:
		listed := words.Each(b.Results, func(row fsm.PayoutResult) [32]byte { return row.Withdrawal })
		return withdrawalSubjects(append(listed, b.Withdrawal))
	case *fsm.Recall:
		return withdrawalSubjects(b.Withdrawals)
	case *fsm.SetPayee:
		return needs("payee", b.Payee)
	case *fsm.SetBudget:
		return needs("budget", cmp.Or(b.Destination, "all"))
	case *fsm.SetHouse:
		return needs("house", b.House.House)
	case *fsm.Unpause:
		return needs("pause", b.Scope)
	case *fsm.SetTreasury, *fsm.SetAsset:
		return needs(kindSetting, "treasury")
	}
	return nil
}

// withdrawalSubjects omits the zero ID of a payment without a request.
func withdrawalSubjects(ids [][32]byte) (list []mention) {
	for _, id := range ids {
		if id != [32]byte{} {
			list = append(list, inRow(0, api.KindWithdrawal, hex.EncodeToString(id[:])))
		}
	}
	return list
}

func marketSubjects(body any) []mention {
	switch b := body.(type) {
	case *fsm.SetMarket:
		return needs(kindMarket, b.Market.Market)
	case *fsm.RollbackMarket:
		return needs(kindMarket, b.Market)
	case *fsm.SetPrices:
		return needs(kindMarket, b.Market)
	case *fsm.SetOracleWeight:
		return needs("weight", b.OracleWeight.Market+"/"+b.Oracle)
	case *fsm.SetMeters:
		return words.Each(b.Meters, func(m fsm.MeterChange) mention { return inRow(0, kindMeter, m.Meter) })
	case *fsm.RebaseMeter:
		return needs(kindMeter, b.Meter)
	case *fsm.SetAgreement:
		return needs(api.KindAgreement, b.Payer+"/"+b.Provider)
	case *fsm.Correct:
		return []mention{{thing: thing{"correction", fsm.NumberKey(b.Payer+"/"+b.Provider, b.Number)}, isNew: true}}
	case *fsm.Resolve:
		return words.Each(b.Resolutions, func(r fsm.Resolution) mention {
			return inRow(0, api.KindDispute, fsm.NumberKey(b.Market, r.Dispute))
		})
	}
	return nil
}

func memberSubjects(body any) []mention {
	switch b := body.(type) {
	case *fsm.SetAccount:
		return needs(kindPrincipal, b.Principal)
	case *fsm.SetProvider:
		return needs(kindPrincipal, b.Provider)
	case *fsm.RevokePrincipal:
		return needs(kindPrincipal, b.Principal)
	case *fsm.SetDisplayName:
		return needs(b.Kind, b.ID)
	case *fsm.RevokePrincipalKey:
		return needs(kindKey, hex.EncodeToString(b.Key[:]))
	case *fsm.RegisterKey:
		if b.Replaces != nil {
			return needs(kindKey, hex.EncodeToString(b.Replaces[:]))
		}
	case *fsm.RaiseRules:
		return needs("protocol", fmt.Sprint(b.Rules))
	case *fsm.SetAdminRules:
		return needs(kindSetting, "admins")
	case *fsm.ReplaceNode, *fsm.CancelReplacement, *fsm.AddNodes, *fsm.RemoveNodes, *fsm.SetWitnesses:
		return needs(kindSetting, "committee")
	}
	return nil
}

// ObjectsOf returns the objects to which a multisig command belongs, as KIND/NAME: its subjects, the things that it
// needs, and the accounts whose money it moves.
func ObjectsOf(c *fsm.Command) (objects []string) {
	for _, m := range append(subjectsOf(c), mentionsOf(c)...) {
		objects = append(objects, m.kind+"/"+m.id)
	}
	for _, row := range spendingOf(c) {
		objects = append(objects, api.KindAccount+"/"+row.Account)
	}
	switch b := c.Body().(type) {
	case *fsm.RegisterPrincipal:
		objects = append(objects, "keyring/"+b.Principal)
	case *fsm.RegisterKey:
		objects = append(objects, "keyring/"+b.Principal)
	case *fsm.RotateKey, *fsm.RevokeKey:
		objects = append(objects, "keyring/") // of the signer
	case *fsm.RevokePrincipal:
		objects = append(objects, "keyring/"+b.Principal)
	case *fsm.Deposit:
		objects = append(objects, api.KindAccount+"/"+b.Account)
	case *fsm.RecordStatement:
		for _, line := range b.Lines {
			if n := line.Line(b.BankAccount); n.State != treasury.LineUndecided {
				objects = append(objects, "line/"+n.Key())
			}
			for _, m := range withdrawalSubjects(words.Each(line.Bookings, func(k fsm.Booking) [32]byte { return k.Withdrawal })) {
				objects = append(objects, m.kind+"/"+m.id)
			}
		}
	case *fsm.Correct:
		objects = append(objects, api.KindAgreement+"/"+b.Payer+"/"+b.Provider)
	}
	if len(objects) == 0 { // its signer's page must still find it
		return []string{"command/" + c.Name()}
	}
	return slices.Compact(slices.Sorted(slices.Values(words.Each(objects, canonical))))
}

// canonical gives a principal one name, whether an object names its role or its account. A payee has one too.
func canonical(object string) string {
	kind, name, _ := strings.Cut(strings.TrimPrefix(object, api.KindAccount+"/"), "/")
	switch kind {
	case api.KindProvider, api.KindPayer, api.KindAdmin, api.KindOracle, api.KindAuditor:
		return kindPrincipal + "/" + name
	case "payee":
		return kind + "/" + name
	}
	return object
}

// ObjectsOfPayment returns the objects whose commands decide how a disbursement continues.
func ObjectsOfPayment(d api.Disbursement) []string {
	objects := []string{api.KindDisbursement + "/" + d.ID, api.KindWithdrawal + "/" + d.ID}
	switch {
	case d.Waits == nil && d.Transfer == nil:
		return nil // it has ended
	case d.Waits == nil:
	case d.Waits.For == treasury.WaitUnpause:
		objects = append(objects, "pause/"+treasury.ScopeTreasury, "pause/"+treasury.ScopeAll)
	case d.Waits.For == treasury.WaitFunds:
		objects = append(objects, "account/treasury")
	case d.Waits.For == treasury.WaitRetry:
		objects = append(objects, "budget/all", "budget/"+d.Destination)
	}
	return objects
}
