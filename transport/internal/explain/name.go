package explain

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/treasury"
)

var (
	numberShape   = regexp.MustCompile(`^(0|[1-9][0-9]*)$`)
	numberedShape = regexp.MustCompile(`^[a-z][a-z0-9._-]*/[1-9][0-9]*$`)
	hexShape      = regexp.MustCompile(`^[0-9a-f]{4,64}$`)
)

// An object is named by its kind, and by a name that is unique within the kind.
type object struct{ kind, name string }

func (o object) String() string { return o.kind + "/" + o.name }

// objectNamed resolves an id. It considers only objects that the reader may read.
func objectNamed(s state, id string) (object, error) {
	words := strings.Fields(id)
	if len(words) > 1 && explainers[words[0]] != nil {
		id = strings.Join(words, "/") // such as "reading energy 17"
	}
	kind, name, hasKind := strings.Cut(id, "/")
	if _, isMarket := s.Oracle().Market(kind); isMarket && numberedShape.MatchString(id) {
		return object{api.KindReading, id}, nil
	}
	if a, agreed := s.Oracle().Agreement(kind, name); agreed && explainers[kind] == nil && s.reader.ReadsAgreement(s.View, a) {
		return object{api.KindAgreement, id}, nil
	}
	if hasKind && explainers[kind] != nil {
		return completed(s, object{kind, name})
	}
	found, err := candidates(s, id)
	switch {
	case err != nil:
		return object{}, err
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return object{}, ambiguous(id, found)
	case numberedShape.MatchString(id):
		return object{}, query.Missing(oracle.KindMarket, kind)
	case hasKind && (isParty(s, kind, genesis.RolePayer) || isParty(s, name, genesis.RoleProvider)):
		return object{api.KindAgreement, id}, nil
	case hasKind && !strings.Contains(kind, " "):
		return object{}, unknownKind(kind)
	case identityShape.MatchString(id):
		return object{api.KindCommand, id}, nil
	}
	return object{}, query.Missing("object", id)
}

// isParty reports whether a principal has the given role and the reader may read its records. An id of the form
// PAYER/PROVIDER with such a principal resolves to an agreement, even if the agreement does not exist.
func isParty(s state, name, role string) bool {
	p, _ := s.Principal(name)
	return p.Role == role && s.reader.Is(name)
}

// completed adds what a name of a known kind lacks: the market of a number, and the end of a
// long id.
func completed(s state, o object) (object, error) {
	switch o.kind {
	case api.KindReading, api.KindTally, api.KindSettlement, api.KindDispute:
		if !numberShape.MatchString(o.name) {
			return o, nil
		}
		found := numbered(s, o.kind, o.name)
		if len(found) > 1 {
			return o, ambiguous(o.String(), found)
		}
		if len(found) == 1 {
			return found[0], nil
		}
	case api.KindCommand, api.KindWithdrawal, api.KindDisbursement, api.KindKey:
		if !hexShape.MatchString(o.name) || len(o.name) == len(envelope.Identity{})*2 {
			return o, nil
		}
		found, err := withPrefix(s, o.kind, o.name)
		if err != nil {
			return o, err
		}
		if len(found) > 1 {
			return o, ambiguous(o.name, found)
		}
		if len(found) == 1 {
			o.name = found[0].name
		}
	case api.KindPayer, api.KindProvider:
		if strings.Contains(o.name, "/") { // such as provider/sunny/held
			return object{api.KindAccount, o.String()}, nil
		}
	}
	return o, nil
}

// candidates returns the objects that an id without a kind can stand for.
func candidates(s state, id string) ([]object, error) {
	if identityShape.MatchString(id) {
		identity, _ := envelope.ParseIdentity(id) // the shape is right
		if o, err := s.reader.Outcome(s.Node, identity); err != nil || o != nil {
			return []object{{api.KindCommand, id}}, err
		}
	}
	var found []object
	if _, known := s.Oracle().Meter(id); known && s.reader.ReadsMeter(s.View, id) {
		found = append(found, object{api.KindMeter, id})
	}
	if p, known := s.Principal(id); known && s.reader.Is(id) {
		found = append(found, object{p.Role, id})
	}
	if _, known := s.MemberNamed(id); known {
		found = append(found, object{api.KindNode, id})
	}
	if _, open := s.Ledger().Account(treasury.AccountID(id)); open && s.reader.ReadsAccount(treasury.AccountID(id)) {
		found = append(found, object{api.KindAccount, id})
	}
	if numberShape.MatchString(id) {
		// People ask about readings most.
		if readings := numbered(s, api.KindReading, id); len(readings) > 0 {
			return append(found, readings...), nil
		}
	}
	if digits := strings.ReplaceAll(id, " ", ""); len(found) == 0 && hexShape.MatchString(digits) {
		matches, err := withPrefix(s, "", digits)
		if err != nil || len(matches) > 0 {
			return matches, err
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	return withReference(s, id)
}

// numbered returns the readings, tallies, settlements or disputes with this number, one for each market
// that has assigned it.
func numbered(s state, kind, number string) []object {
	n := query.ParseNumber(number)
	var found []object
	for m := range s.Oracle().Markets {
		last := s.Oracle().LastNumber(m.ID)
		switch kind {
		case api.KindSettlement:
			last = s.Oracle().LastSettlement(m.ID)
		case api.KindDispute:
			last = s.Oracle().LastDispute(m.ID)
		}
		if 0 < n && n <= last {
			found = append(found, object{kind, m.ID + "/" + number})
		}
	}
	return found
}

// maxCandidates limits how many objects the answer to an ambiguous id lists.
const maxCandidates = 8

func ambiguous(id string, found []object) *api.Problem {
	var names []string
	for _, o := range found[:min(len(found), maxCandidates)] {
		names = append(names, o.String())
	}
	p := query.Malformed("id", fmt.Errorf("%s stands for several objects: use %s", id, strings.Join(names, " or ")))
	p.Fields["objects"] = strings.Join(names, ", ")
	p.Cause, p.Recovery = "The id stands for several objects.", "Use one of these: "+strings.Join(names, ", ")
	if len(found) > maxCandidates {
		p.Recovery += ", and others; give more digits"
		p.Fields["others"] = fmt.Sprint(len(found) - maxCandidates)
	}
	p.Recovery += "."
	return p
}

func unknownKind(kind string) *api.Problem {
	p := query.Malformed("id", fmt.Errorf("unknown kind of object %q; the kinds are %s", kind, strings.Join(Kinds(), ", ")))
	p.Cause = fmt.Sprintf("There is no kind of object %q.", kind)
	p.Recovery = "Use KIND/NAME with one of the known kinds. A payment from the treasury is disbursement/ID."
	return p
}

func Kinds() []string { return slices.Sorted(maps.Keys(explainers)) }

// withPrefix returns the keys, disbursements, withdrawals, owed payouts and debits, and commands whose ids
// begin with these digits, of the wanted kind or of any for "". A disbursement shares its id with its withdrawal and
// its command, so each id is listed once, as the first of these kinds that is wanted.
func withPrefix(s state, wanted, digits string) ([]object, error) {
	var found []object
	anyKind := wanted == "" || wanted == api.KindCommand // an old command is found through the object that it created
	add := func(kind, id string) {
		if !anyKind && kind != wanted {
			return
		}
		if !slices.ContainsFunc(found, func(o object) bool { return o.name == id }) {
			found = append(found, object{kind, id})
		}
	}
	skipped := 0
	defer func() { s.OweRows(skipped) }()
	// inOrder examines a row of a scan by id, and reports whether the scan must continue.
	inOrder := func(kind, id string, readable bool) bool {
		begins := strings.HasPrefix(id, digits)
		if begins && readable {
			add(kind, id)
		} else if begins {
			skipped++
		}
		return begins && len(found) <= maxCandidates
	}
	s.AscendKeys(envelope.KeyID(justBelow(digits, len(envelope.KeyID{}))), func(k *fsm.Key) bool {
		return inOrder(api.KindKey, k.ID.String(), s.reader.Is(k.Principal))
	})
	if s.reader.ReadsTreasury(s.View) {
		for d := range s.Book().Disbursements {
			skipped++
			if strings.HasPrefix(d.ID.String(), digits) {
				add(api.KindDisbursement, d.ID.String())
			}
		}
	}
	s.Book().Withdrawals(treasury.ID(justBelow(digits, len(treasury.ID{}))), func(w *treasury.Withdrawal) bool {
		return inOrder(api.KindWithdrawal, w.ID.String(), s.reader.ReadsAccount(w.Account))
	})
	for p := range s.Book().OwedPayouts { // these have no withdrawal yet
		skipped++
		if strings.HasPrefix(p.ID.String(), digits) && s.reader.ReadsAccount(p.Account) {
			add(api.KindWithdrawal, p.ID.String())
		}
	}
	for _, d := range s.Delayed() { // it may be older than the commands that are searched
		if id := d.Command.Identity().String(); strings.HasPrefix(id, digits) && s.reader.ReadsDelayed(s.View, d.Command) {
			add(api.KindCommand, id)
		}
	}
	if identityShape.MatchString(digits) {
		return found, nil // a command would have been found by its whole id
	}
	if err := s.ChargeRows(query.SearchedCommands); err != nil {
		return nil, err
	}
	commands, err := commandsWithPrefix(s, digits)
	for _, id := range commands {
		add(api.KindCommand, id)
	}
	return found, err
}

// justBelow returns the highest id below all those that begin with these digits.
func justBelow(digits string, size int) []byte {
	id := make([]byte, size)
	_ = envelope.ParseHex(id, (digits + strings.Repeat("0", 2*size))[:2*size]) // the caller has checked the digits
	for i := size - 1; i >= 0; i-- {
		if id[i]--; id[i] != 0xff {
			return id
		}
	}
	return make([]byte, size) // no id is lower
}

func commandsWithPrefix(s state, digits string) ([]string, error) {
	journal := s.node.Journal()
	to := journal.OutcomeCount()
	var ids []envelope.Identity
	var statements []*fsm.Outcome
	err := journal.Outcomes(to-min(to, query.SearchedCommands), to, func(_ uint64, record []byte) error {
		o, err := fsm.ParseOutcome(record)
		if err == nil && strings.HasPrefix(o.ID.String(), digits) {
			ids = append(ids, o.ID)
		}
		if err == nil && o.Type == fsm.TypeRecordStatement && s.reader.All {
			statements = append(statements, o)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var found []string
	for _, id := range ids {
		o, err := s.reader.Outcome(s.Node, id)
		if err != nil {
			return nil, err
		}
		if o != nil && len(found) <= maxCandidates {
			found = append(found, id.String())
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	return debitsWithPrefix(s, statements, digits)
}

// withReference returns the deposits and payouts with the reference of a bank transfer, and
// the disbursements whose title, memo or recipient contains the text, such as the number of an invoice.
func withReference(s state, text string) ([]object, error) {
	reference, valid := treasury.NormalizeReference(text)
	if !valid || reference == "" {
		return nil, nil
	}
	receipts, err := query.ReceiptsWithReference(s.State, s.reader, reference)
	if err != nil {
		return nil, err
	}
	var found []object
	for _, f := range receipts {
		o := object{api.KindReceipt, query.Decimal(uint64(f.Shown.Leaf))}
		if w, payout := f.Body.(*fsm.WithdrawalReceipt); payout {
			o = object{api.KindWithdrawal, w.Withdrawal.String()}
		}
		if !slices.Contains(found, o) {
			found = append(found, o)
		}
	}
	unbooked, err := notBooked(s, reference)
	if unbooked != nil && !slices.ContainsFunc(found, func(o object) bool { return o.kind == api.KindWithdrawal }) {
		found = append(found, *unbooked)
	}
	if err != nil || len(found) > 0 || !s.reader.ReadsTreasury(s.View) {
		return found, err
	}
	return disbursementsAbout(s, reference)
}

// notBooked returns the payout or debit with a reference that has moved no money: it is owed, was dropped, or had to
// wait for the admins' delay. It returns nil if there is none.
func notBooked(s state, reference string) (*object, error) {
	if p, owed := s.Book().OwedPayout(reference); owed && !p.IsCorrection() && s.reader.ReadsAccount(p.Account) {
		return &object{api.KindWithdrawal, p.ID.String()}, nil
	}
	n, leaf, err := lastNotice(s, "reference", reference)
	if n != nil {
		if c, is := n.Correction(); is && s.reader.ReadsMeter(s.View, c.Meter) {
			return &object{api.KindDispute, fsm.NumberKey(c.Market, c.Dispute)}, nil
		}
	}
	switch {
	case n == nil || !s.reader.ReadsAccount(treasury.AccountID(n.Fact("account"))):
		return nil, err
	case n.Fact("identity") != "":
		return &object{api.KindCommand, n.Fact("identity")}, nil
	}
	return &object{api.KindReceipt, query.Decimal(leaf)}, nil
}

// searchedDisbursements limits the search through the texts of disbursements.
const searchedDisbursements = 1_000

func disbursementsAbout(s state, text string) ([]object, error) {
	newest, _ := s.Book().List(treasury.Filter{}, searchedDisbursements)
	if err := s.ChargeRows(query.RowsPerText * len(newest)); err != nil {
		return nil, err
	}
	var found []object
	for _, d := range newest {
		shown, err := query.WholeDisbursement(s.State, d.ID.String())
		if err != nil {
			return nil, err
		}
		recipient := strings.ReplaceAll(shown.Destination, "/", " ") + ", " + shown.DestinationName
		hasNumber := slices.ContainsFunc(shown.Invoices, func(i api.Invoice) bool { return invoice.SameNumber(i.Number, text) })
		if hasNumber || mentions(shown.Memo, text) || mentions(shown.Title, text) || mentions(recipient, text) {
			found = append(found, object{api.KindDisbursement, shown.ID})
		}
	}
	return found, nil
}

// mentions reports whether a text contains whole words, regardless of case. So "invoice 7" is not
// found in "invoice 77".
func mentions(text, words string) bool {
	normal, _ := treasury.NormalizeReference(text)
	separate := func(r rune) rune {
		if strings.ContainsRune(",;:()\"'", r) {
			return ' '
		}
		return r
	}
	return strings.Contains(" "+strings.Map(separate, normal)+" ", " "+strings.Map(separate, words)+" ")
}
