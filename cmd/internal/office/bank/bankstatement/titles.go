package bankstatement

import "github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"

// wordStart precedes a word for a direction, which must begin a word or follow one for money: Guthaben is no Haben.
const wordStart = `(^|\PL)(amount|amt|betrag|umsatz|total|txn|transaction|bank|zahlungs|geld|konto|überweisungs)?`

// Titles of columns, as fold returns them. These lists are frozen: a new bank is a file in the directory formats.
var (
	titleDay     = lazyregexp.New(`date|datum|buchungstag|valuta|fecha|^data|^tag$|^buchung$|päivä`)
	titleBooked  = lazyregexp.New(`book|buchung|completed|post(ed|ing)|boekdatum|comptab|contab`)
	titleAmount  = lazyregexp.New(`amount|betrag|umsatz|montant|importe|importo|bedrag|kwota|belopp|beløb|^value$|^wert$|^valor|^summa$|^määrä`)
	titleOut     = lazyregexp.New(wordStart + `(paid out|money out|withdraw|debit|débit|debet|soll|ausgang|belastung|lastschrift|cargo|addebit|uscit|uitga)|^dare|^af$|^out$|^dr\b|\bdr\.?\)?$`)
	titleIn      = lazyregexp.New(wordStart + `(paid in|money in|deposit|lodge?ment|credit|crédit|kredit|haben|eingang|gutschrift|abono|accredit|entrat)|^avere|^bij$|^in$|^cr\b|\bcr\.?\)?$`)
	titleBalance = lazyregexp.New(`balance|saldo|solde|kontostand|\bbal\b`)
	titleFee     = lazyregexp.New(`\bfees?\b|charges?\b|commis|comisi|gebühr|gebuehr|entgelt|spesen|provision|frais|kosten|\bspese\b`)
	titleNet     = lazyregexp.New(`^net(to)?\b`)
	titleGross   = lazyregexp.New(`^(gross|brut)`)
	titleStatus  = lazyregexp.New(`status|^(\pL+ )?state$|^(statut|état|estado|stato|zustand|stan)$`)
	titleMoney   = lazyregexp.New(`^(\pL+ )?(currency|ccy|curr\.?|devise|divisa|moneda|munt|muntsoort|valuta|valuuta|waluta)( code)?$|währung|waehrung|^whg\.?$`)
	titleSent    = lazyregexp.New(`orig|foreign|fremd|source|target|local|instructed|exchange|ursprung|counter`)
	// titleBank decides under which reference a row is recorded. A further title would record old rows again.
	titleBank = lazyregexp.New(`^(bank'?s?|transaction|entry|booking|unique|archive|archiving|transferwise)[ -]?(id|ref\.?|reference|number|no\.?|code id)$|^id$|^fitid$|` +
		`acctsvcrref|^(bank|buchungs|transaktions|umsatz)[ -]?(referenz|id|nummer|nr\.?)$|^transactie ?(referentie|id)$|^référence (bancaire|de l'opération)$`)
	titleOrder   = lazyregexp.New(`end[ -]?to[ -]?end`)
	titleParty   = lazyregexp.New(`^(name|naam|nom|payee|payer|beneficiary|counter ?party( name)?|partner ?name|empfänger|auftraggeber|beguenstigter.*|begünstigter.*)$`)
	titleText    = lazyregexp.New(`descri|text|detail|memo|narrat|refer|purpose|message|remark|note|zweck|libell|concepto|causale|omschrijving|mededeling|name|payee|payer|^nom\b|naam|contrepartie`)
	titleAccount = lazyregexp.New(`^(iban )?(auftragskonto|kontoinhaber)|^own (account|iban)|^rekening(nummer)?$|^numéro de compte$|^iban/bban$|^account( number| no\.?| iban)?$`)
	// titleAside matches further titles of columns that have neither amounts nor their signs.
	titleAside = lazyregexp.New(`particular|categor|channel|branch|countr|\bcity|\bbank$|product|cheque|\bchq|\bcheck|receipt\b|limit|creditor|debitor|` +
		`sender|recipient|beneficiar|counter.?part|customer|merchant|partner|empfänger|auftraggeber|^(from|to|user|account|method|location|source|tags?|labels?)$|` +
		`\b(number|no|nr|id|iban|bic|rate|time)\b|nummer`)
	// titleOtherSide and titleNumber match further titles of parties and times, and of the numbers of rows and documents.
	titleOtherSide = lazyregexp.New(`remitter|depositor|originator|donor|client|payor|debtor|holder|contact|company|kunde|zahler|zahlungspflichtig|absender|` +
		`namn|navn|nimi|nombre|\bnome|nazwa|název|avsändare|avsender|afsender|mottagare|mottaker|modtager|maksaja|saaja|ordenante|ordinante|remitente|` +
		`émetteur|bénéficiaire|tiers|tegenpartij|kontrahent|nadawca|odbiorca|плательщик|получатель|контрагент|time ?zone|^(month|monat|period)$`)
	titleNumber = lazyregexp.New(`beleg|voucher|invoice|document|serial|\b(ref|pos|seq|row|line|page|sn|s/n|sl|lp|nº|n°|№)(\b|$)|numéro|número|numero`)
	// titleSender and titleRecipient match the titles of the two sides of a payment.
	titleSender    = lazyregexp.New(`^(from|von|van|de)\b|sender|payer|debtor|remitter|originator|^auftraggeber$|zahlungspflichtig|avsändare|ordenante|ordinante|nadawca|плательщик`)
	titleRecipient = lazyregexp.New(`^(to|an|naar)\b|recipient|receiver|payee|b[eé]n[eé]ficia|creditor|empfänger|beg(ü|ue)nstigt|mottagare|mottaker|modtager|odbiorca|получатель`)
	// titleEitherSide matches that of a column which has the sender of credits too.
	titleEitherSide = lazyregexp.New(`auftraggeber|zahler|absender`)
	// titleDescription matches that of the text which describes a movement.
	titleDescription = lazyregexp.New(`descri|narrat|text|zweck`)
	// titleComment matches further titles of what people write.
	titleComment = lazyregexp.New(`comment|kommentar|bemerkung`)
	// titleGroup matches the title of a column that sorts the rows, perhaps into income and expenses.
	titleGroup = lazyregexp.New(`[ck]at[eé]gor|product|^(method|mode|source|tags?|labels?)$|^payment (method|mode)$`)
	// titleCategory matches those of them that cards have.
	titleCategory = lazyregexp.New(`[ck]at[eé]gor`)
	// titleOutcome matches a title that may be that of a status.
	titleOutcome = lazyregexp.New(`r[eé]sult|outcome|ergebnis|esito|situa[cçtz]|^(läge|tila|stav|durum|статус|состояние|状态|状態|الحالة)$|` +
		`^(is )?(cleared|booked|posted|settled|executed|completed?|success(ful)?|approved|confirmed|gebucht)\??$`)
	// titleFailure matches the title of a column that marks the rows which moved no money, or gives the reason.
	titleFailure = lazyregexp.New(`^(is )?(pending|cancell?ed|reversed|void(ed)?|failed|declined|rejected|storniert|vorgemerkt)\??$|` +
		`^(error|failure|decline|reject(ion)?|cancell?ation)( (code|reason|message))?$`)
	// titleSettled matches a title of the amounts that remain after a charge.
	titleSettled = lazyregexp.New(`\bnet(to|o)?\b|^netto|settle|líquido`)
	// titleMinor and titleScaled match the titles of amounts in the smallest unit, and in thousands or more.
	titleMinor  = lazyregexp.New(`\b(minor|cents?|centimes|centavos|c[eé]ntimos|pence|pennies|kobo|paise|fils|rappen|ct)\b`)
	titleScaled = lazyregexp.New(`(^|[^\d])(1[.,' ]?)?000s?\b|\b(thousands?|millions?|lakhs?|tausend|tsd|mio|milliers|miles de|[kt](eur|usd))\b|тыс|[千万][円元]`)
	// titleBothUnits matches one such as "dollars and cents".
	titleBothUnits = lazyregexp.New(`(\band|\bund|\bet|&) (cent|pence|kobo|paise|fils)`)
	// plainAmount matches a word in a title of amounts that says nothing against money that came in.
	plainAmount = lazyregexp.New(`^((buchungs|umsatz|transaktions|gesamt|transactie|transaktions?)?(betrag|bedrag|belopp|beløb)|amount|umsatz|montant|importe|importo|` +
		`kwota|value|wert|valor|summa|määrä|transaction|txn|tran|trans|booking|booked|entry|total|net|netto|gross|settled|settlement|signed|received|incoming|` +
		`account|currency|ccy|local|euros?|dollars?|units?|and|in|en|em|w|i|of|de|del|da|la|l|opération|operación|operazione|movimiento|operacji|transakcji|\pL*währung)$`)
	// titleMinus matches a title that has only the sign of money that went out, such as "Amount (-)".
	titleMinus = lazyregexp.New(`^[^+]*(\( ?- ?\)[^+]*|-)$`)
	// exactAmount matches titles that mean nothing but the amount, such as "Betrag (EUR)".
	exactAmount = lazyregexp.New(`^(amount|betrag|umsatz|montant|importe|importo|bedrag|kwota|belopp|beløb)( ?\(.*\)| in eur| eur)?$`)
	// titleCurrency matches what can be a currency in such a title.
	titleCurrency = lazyregexp.New(`\pL+|\p{Sc}`)
)

// failed has further words for a payment that the bank did not make.
const failed = `unsuccessful|failure|uncleared|refused|fehlgeschlagen|rejetée?|échouée?|échec|rechazad[oa]|fallid[oa]|rejeitad[oa]|recusad[oa]|` +
	`rifiutat[oa]|respint[oa]|fallit[oa]|mislukt|afgewezen|avvisad|misslyckad|avvist|afvist|hylätty|odrzucon[aey]|zamítnut[oa]|` +
	`başarısız|reddedildi|gagal|ditolak|отклон[её]н[ао]?|失败|失敗|مرفوضة?`

// Statuses of a row. Words such as "reversed" and "returned" are in neither: a second row may take the money back, or not.
var (
	statusBooked   = lazyregexp.New(`^(umsatz )?(book|booked|completed?|posted|settled|executed|cleared|processed|success(ful)?|succeeded|accepted|acceptée?|geaccepteerd|done|ok|paid|gebucht|abgeschlossen|ausgeführt|exécutée?|comptabilisée?|terminé|geboekt|voltooid|verwerkt|eseguito|contabilizzato|completat[oa]|completad[oa]|realizad[oa]|ejecutad[oa]|efetuad[oa]|utförd|genomförd|bokförd|erfolgreich)$`)
	statusUnbooked = lazyregexp.New(`^(umsatz )?(pdng|pending|reverted|declined|denied|rejected|failed|cancell?ed|void(ed)?|reserved|authori[sz]ed|scheduled|processing|on hold|expired|vorgemerkt|offen|ausstehend|abgelehnt|en attente|annulée?|refusée?|in behandeling|geweigerd|pendiente|in attesa|` + failed + `)$`)
	// wordFailed matches a status that is one even before other words.
	wordFailed = lazyregexp.New(`^(failed|declined|rejected|pending|` + failed + `)$`)
	// wordYes matches a booked row below a title such as Cleared.
	wordYes = lazyregexp.New(`^(y|yes|true|ja|oui|s[ií]|sim)$`)
	// wordNo matches one below a title such as Pending.
	wordNo = lazyregexp.New(`^(n|no|false|nein|non|nee|não|none|n/a|null|[-—0.,]*)$`)
)

// Words for the sign.
var (
	// wordIn and wordOut match the words that banks write in a column for the sign.
	wordIn  = lazyregexp.New(`^(\+|c|cr|crdt|credit|crédit|credito|crédito|k|kredit|kreedit|h|haben|haber|avere|bij|(money |paid )?in|incoming|eingang|gutschrift|deposit|ma)\.?$`)
	wordOut = lazyregexp.New(`^(-|d|dr|db|dbit|debit|débit|debito|débito|debet|deebet|s|soll|debe|dare|af|(money |paid )?out|outgoing|ausgang|belastung|lastschrift|withdrawal|wn)\.?$`)
	// wordCredit and wordDebit match further words that hint at a direction. They never decide that money went out.
	wordCredit = lazyregexp.New(`^(income|received|receipt|inward|inflow|einnahmen?|zahlungseingang|überweisungseingang|überweisungsgutschrift|` +
		`reçu|recettes?|recibida|ingresos?|abono|entrata|accredito|bgc|fpi|dep)$`)
	wordDebit = lazyregexp.New(`^(expenses?|sent|outward|outflow|ausgaben?|dépenses?|émis|gastos?|cargo|uscit[ae]|addebito|uitgaven?)$`)
	// wordMeans matches a word for the means of a payment, which has no direction.
	wordMeans = lazyregexp.New(`^(transfers?|transferencia|(echtzeit)?überweisung|virement|bonifico|overboeking|top|up|topup|` +
		`sepa|wire|ach|swift|bacs|chaps|neft|rtgs|imps|upi|nip|eft|pix|bank|instant|online|mobile|domestic|international)$`)
	// titleSide matches the title of the column for the sign.
	titleSide = lazyregexp.New(`^(dr?[ /-]?(cr?|k|h)|(cr?|k)[ /-]?dr?|s[ /-]?h|h[ /-]?s)$|(deb|soll|\baf\b).*(cred|kre|haben|bij)|(cred|haben).*(deb|soll)|cdtdbt|^sign$|direction|richtung|^sens$|^in ?/ ?out$`)
	// titleKind matches that of a column which may have such words.
	titleKind = lazyregexp.New(`(typ|type|tipo|kind|soort|rodzaj|\bart|[sz]art|laji|tüüp|тип)$|^(tipo|type|typ|rodzaj|тип|вид) |^((transaction|txn|tran|bai) )?code$`)
	// anyWord matches a cell that could be a word for the sign in any language. twoWords could be one too.
	anyWord  = lazyregexp.New(`^[\pL\pM]{1,16}\.?$`)
	twoWords = lazyregexp.New(`^[\pL\pM]{1,16}([ -][\pL\pM]{1,16})?\.?$`)
)
