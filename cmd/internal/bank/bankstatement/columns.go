package bankstatement

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/currency"

	"github.com/tallyvault/tallyvault/cmd/internal/table"
)

// columns says which column of a sheet means what. Below zero: there is none.
type columns struct {
	day, amount, out, side, balance, currency, account int
	reference, order, party                            int
	fees, statuses                                     []int
	ignored                                            map[int]bool
	wordsOf                                            map[int][]string // what words has found
}

// Titles of columns, as fold returns them.
var (
	titleDay     = regexp.MustCompile(`date|datum|buchungstag|valuta|fecha|^data|^tag$|^buchung$|päivä`)
	titleBooked  = regexp.MustCompile(`book|buchung|completed|post(ed|ing)|boekdatum|comptab|contab`)
	titleAmount  = regexp.MustCompile(`amount|betrag|umsatz|montant|importe|importo|bedrag|kwota|belopp|beløb|^value$|^wert$|^valor|^summa$|^määrä`)
	titleOut     = regexp.MustCompile(`paid out|money out|withdraw|debit|débit|debet|soll|ausgang|belastung|lastschrift|cargo|addebit|^dare|uscit|uitga|^af$|^out$`)
	titleIn      = regexp.MustCompile(`paid in|money in|deposit|credit|crédit|kredit|haben|eingang|gutschrift|abono|accredit|^avere|entrat|^bij$|^in$`)
	titleBalance = regexp.MustCompile(`balance|saldo|solde|kontostand`)
	titleFee     = regexp.MustCompile(`\bfees?\b|charges?\b|commis|comisi|gebühr|gebuehr|entgelt|spesen|provision|frais|kosten|\bspese\b`)
	titleNet     = regexp.MustCompile(`^net(to)?\b`)
	titleStatus  = regexp.MustCompile(`status|^(\pL+ )?state$|^(statut|état|estado|stato|zustand|stan)$`)
	titleMoney   = regexp.MustCompile(`^(\pL+ )?(currency|ccy|curr\.?|devise|divisa|moneda|munt|muntsoort|valuta|valuuta|waluta)( code)?$|währung|waehrung|^whg\.?$`)
	titleSent    = regexp.MustCompile(`orig|foreign|fremd|source|target|local|instructed|exchange|ursprung|counter`)
	titleBank    = regexp.MustCompile(`^(bank'?s?|transaction|entry|booking|unique|archive|archiving|transferwise)[ -]?(id|ref\.?|reference|number|no\.?|code id)$|^id$|^fitid$|` +
		`acctsvcrref|^(bank|buchungs|transaktions|umsatz)[ -]?(referenz|id|nummer|nr\.?)$|^transactie ?(referentie|id)$|^référence (bancaire|de l'opération)$`)
	titleOrder = regexp.MustCompile(`end[ -]?to[ -]?end`)
	titleParty = regexp.MustCompile(`^(name|naam|nom|payee|payer|beneficiary|counter ?party( name)?|partner ?name|empfänger|auftraggeber|beguenstigter.*|begünstigter.*)$`)
	titleText  = regexp.MustCompile(`descri|text|detail|memo|narrat|refer|purpose|message|remark|note|zweck|libell|concepto|causale|omschrijving|mededeling|name|payee|payer|^nom\b|naam|contrepartie`)
	// exactAmount matches titles that mean nothing but the amount, such as "Betrag (EUR)".
	exactAmount = regexp.MustCompile(`^(amount|betrag|umsatz|montant|importe|importo|bedrag|kwota|belopp|beløb)( ?\(.*\)| in eur| eur)?$`)
	// titleCurrency matches what can be a currency in such a title.
	titleCurrency = regexp.MustCompile(`\pL+|\p{Sc}`)
)

// Statuses of a row. Words such as "reversed" and "returned" are in neither: a second row may take the money back, or not.
var (
	statusBooked   = regexp.MustCompile(`^(umsatz )?(book|booked|completed?|posted|settled|executed|cleared|processed|success(ful)?|succeeded|accepted|acceptée?|geaccepteerd|done|ok|paid|gebucht|abgeschlossen|ausgeführt|exécutée?|comptabilisée?|terminé|geboekt|voltooid|verwerkt|eseguito|contabilizzato|completat[oa]|completad[oa])$`)
	statusUnbooked = regexp.MustCompile(`^(umsatz )?(pdng|pending|reverted|declined|denied|rejected|failed|cancell?ed|void(ed)?|reserved|authori[sz]ed|scheduled|processing|on hold|expired|vorgemerkt|offen|ausstehend|abgelehnt|en attente|annulée?|refusée?|in behandeling|geweigerd|pendiente|in attesa)$`)
)

// findColumns finds what each column means. It returns a question if that is not clear.
func (t *sheet) findColumns() error {
	t.columns = columns{amount: -1, out: -1, side: -1, ignored: map[int]bool{}, wordsOf: map[int][]string{}, currency: -1}
	for _, title := range t.Ignore {
		column, err := t.named(title)
		if err != nil {
			return err
		}
		t.ignored[column] = true
	}
	t.findDays()
	numeric := t.numeric()
	if err := t.findAmounts(numeric); err != nil {
		return err
	}
	t.fees = slices.DeleteFunc(t.titled(titleFee, numeric), func(column int) bool { return column == t.amount || column == t.balance })
	if slices.Contains(t.fees, t.out) {
		t.out = -1
	}
	t.findPoint()
	t.reference, t.order, t.party, t.account = t.one(titleBank), t.one(titleOrder), t.one(titleParty), t.one(ownAccount)
	t.findCurrency()
	for column := range t.width {
		list := t.words(column)
		if slices.Contains(t.titled(titleStatus, nil), column) || t.isFree(column) && (only(list, t.isBooked) || slices.ContainsFunc(list, statusUnbooked.MatchString)) {
			t.statuses = append(t.statuses, column)
		}
	}
	return t.findSide()
}

func (t *sheet) isBooked(word string) bool {
	return statusBooked.MatchString(word) || slices.ContainsFunc(t.Booked, func(own string) bool { return fold(own) == word })
}

// findAmounts finds the columns with amounts and balances.
func (t *sheet) findAmounts(numeric []int) (err error) {
	t.balance = append(t.titled(titleBalance, numeric), -1)[0]
	if t.Amount != "" || t.Out != "" {
		if t.Amount != "" {
			t.amount, err = t.named(t.Amount)
		}
		if t.Out != "" && err == nil {
			t.out, err = t.named(t.Out)
		}
		if t.balance == t.amount {
			t.balance = -1
		}
		if t.Amount != "" || err != nil || !titleFee.MatchString(t.titles.Cell(t.out)) {
			return err
		}
	}
	isOther := func(column int) bool {
		title := t.titles.Cell(column)
		return column == t.balance || titleFee.MatchString(title) || titleBank.MatchString(title) || titleSent.MatchString(title)
	}
	amounts := slices.DeleteFunc(t.titled(titleAmount, numeric), isOther)
	if exact := t.titled(exactAmount, numeric); len(exact) == 1 {
		amounts = exact
	}
	hasText := func(column int) bool { return !slices.Contains(numeric, column) && len(t.words(column)) > 0 }
	// Such a column is empty if no money went out in this month.
	out, in := slices.DeleteFunc(t.titled(titleOut, nil), hasText), slices.DeleteFunc(t.titled(titleIn, nil), hasText)
	switch {
	case len(out) == 1 && len(in) == 1 && out[0] != in[0] && !slices.ContainsFunc(amounts, func(column int) bool { return column != out[0] && column != in[0] }):
		t.amount, t.out = in[0], out[0]
		return nil
	case len(amounts) == 0:
		amounts = slices.DeleteFunc(slices.Clone(numeric), isOther)
	}
	if len(amounts) > 1 {
		amounts = t.explained(amounts, numeric)
	}
	if len(amounts) != 1 || t.mayGoOut(amounts[0]) {
		return fmt.Errorf("it is not clear which column has the amounts: name it with --amount-column, and one for money that went out with --out-column. There are %s", strings.Join(t.names(), ", "))
	}
	t.amount = amounts[0]
	return nil
}

// mayGoOut reports whether the only column with amounts could be one for money that went out.
func (t *sheet) mayGoOut(column int) bool {
	title := t.titles.Cell(column)
	if titleOut.MatchString(title) || titleIn.MatchString(title) {
		return !titleIn.MatchString(title)
	}
	return title != "" && !titleAmount.MatchString(title) && t.balance < 0 && !t.hasSigns(column)
}

func (t *sheet) hasSigns(column int) bool {
	return slices.ContainsFunc(t.rows, func(r table.Row) bool {
		n, _ := splitAmount(r.Cell(column))
		return n.sign != ""
	})
}

// named returns the column that somebody has named.
func (t *sheet) named(title string) (int, error) {
	for column, name := range t.names() {
		if fold(title) == name || fold(title) == fmt.Sprint(column+1) {
			return column, nil
		}
	}
	return -1, fmt.Errorf("there is no column %q. There are %s", title, strings.Join(t.names(), ", "))
}

// names returns the titles of the columns, or their numbers.
func (t *sheet) names() []string {
	names := make([]string, max(t.width, len(t.titles.Cells)))
	for i := range names {
		names[i] = t.name(i)
	}
	return names
}

func (t *sheet) name(column int) string { return first(t.titles.Cell(column), fmt.Sprint(column+1)) }

// titled returns the columns with such a title, among some or among all.
func (t *sheet) titled(title *regexp.Regexp, among []int) (list []int) {
	for column, text := range t.titles.Cells {
		if title.MatchString(text) && !t.ignored[column] && (among == nil || slices.Contains(among, column)) {
			list = append(list, column)
		}
	}
	return list
}

// one returns the first column with such a title, or -1.
func (t *sheet) one(title *regexp.Regexp) int { return append(t.titled(title, nil), -1)[0] }

// words returns the different cells of a column in the rows with a day, if they are few.
func (t *sheet) words(column int) (list []string) {
	if list, known := t.wordsOf[column]; known {
		return list
	}
	const few = 12
	for _, r := range t.rows {
		if word := fold(r.Cell(column)); word != "" && !slices.Contains(list, word) && isData(r) {
			if list = append(list, word); len(list) > few {
				break
			}
		}
	}
	t.wordsOf[column] = list
	return list
}

// only reports whether a list has words, and all of them pass a test.
func only(list []string, test func(word string) bool) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(word string) bool { return !test(word) })
}

// isFree reports whether a column has no meaning yet, and no title of a text that people write.
func (t *sheet) isFree(column int) bool {
	taken := []int{t.day, t.amount, t.out, t.balance, t.reference, t.order, t.party, t.account, t.currency}
	return !t.ignored[column] && !slices.Contains(taken, column) && !slices.Contains(t.statuses, column) && !titleText.MatchString(t.titles.Cell(column))
}

// having returns the first free column that has only such words, or -1.
func (t *sheet) having(known func(word string) bool) int {
	for column := range t.width {
		if t.isFree(column) && only(t.words(column), known) {
			return column
		}
	}
	return -1
}

// findCurrency finds the column with the currency of the amounts. Another one may have the currency that was sent.
func (t *sheet) findCurrency() {
	for _, column := range t.titled(titleMoney, nil) {
		if !titleSent.MatchString(t.titles.Cell(column)) && !slices.ContainsFunc(t.words(column), isDay) && (t.currency < 0 || column == t.amount+1) {
			t.currency = column
		}
	}
	for column := range t.width {
		if t.currency >= 0 || !t.isFree(column) || titleSent.MatchString(t.titles.Cell(column)) {
			continue
		}
		list := t.words(column)
		if only(list, isCurrency) || slices.Contains(list, fold(t.Money.Symbol)) {
			t.currency = column
		}
	}
}

func isCurrency(word string) bool {
	_, err := currency.ParseISO(word)
	return err == nil || currencySigns[word] != nil
}

// titleOfMoney returns the currency in the title of the amounts, or "".
func (t *sheet) titleOfMoney() string {
	for _, word := range titleCurrency.FindAllString(t.titles.Cell(t.amount), -1) {
		if isCurrency(word) && word != "all" {
			return word
		}
	}
	return ""
}

// numeric returns the columns that have amounts, apart from days.
func (t *sheet) numeric() []int {
	list := []int{}
	for column := range t.width {
		amounts, others := 0, 0
		for _, r := range t.rows {
			if cell := r.Cell(column); isAmount(cell) {
				amounts++
			} else if cell != "" {
				others++
			}
		}
		if column != t.day && !t.ignored[column] && amounts > 0 && (amounts >= others || t.titles.Cells != nil && !titleText.MatchString(t.titles.Cell(column))) {
			list = append(list, column)
		}
	}
	return list
}

// findPoint finds the character before the fraction, if all amounts that show it agree. A bank that writes 50 without
// a fraction does not write 1.000 for 1.
func (t *sheet) findPoint() {
	points, whole, mark := map[byte]bool{}, false, byte(0)
	for _, r := range t.rows {
		for _, column := range append([]int{t.amount, t.out, t.balance}, t.fees...) {
			n, ok := splitAmount(r.Cell(column))
			switch at := strings.LastIndexAny(n.digits, ".,"); {
			case n.point() != 0:
				t.point, points[n.point()] = n.point(), true
			case at >= 0 && strings.HasSuffix(n.digits, "0"):
				mark = n.digits[at]
			case ok && at < 0:
				whole = true
			}
		}
	}
	if len(points) > 1 {
		t.point = 0
	} else if len(points) == 0 && whole && mark != 0 {
		t.point = '.' + ',' - mark
	}
}

// explained returns the columns of which another column is the balance. It sets that column.
func (t *sheet) explained(columns, balances []int) (list []int) {
	if t.balance >= 0 {
		balances = []int{t.balance}
	}
	found := -1
	for _, column := range columns {
		for _, balance := range balances {
			if column != balance && (t.follows(column, balance, 0) || t.follows(column, balance, 1)) {
				list, found = append(list, column), balance
			}
		}
	}
	if len(list) == 1 {
		t.balance = found
		return list
	}
	return columns
}

// follows reports whether the change of the balance between two rows is always the amount of the later one, or with
// back = 1 that of the earlier one. Signs do not count.
func (t *sheet) follows(amount, balance, back int) bool {
	for i := 1; i < len(t.rows); i++ {
		before, after, a := t.number(t.rows[i-1].Cell(balance)), t.number(t.rows[i].Cell(balance)), t.number(t.rows[i-back].Cell(amount))
		if before == nil || after == nil || a == nil || a.CmpAbs(new(big.Int).Sub(after, before)) != 0 {
			return false
		}
	}
	return len(t.rows) > 1
}

// number returns the amount in a cell, or nil.
func (t *sheet) number(cell string) *big.Int {
	minor, _, _ := parseAmount(cell, t.Money, t.point)
	return minor
}
