package bankstatement

import "regexp"

// Titles of columns, as fold returns them.
var (
	titleDay     = regexp.MustCompile(`date|datum|buchungstag|valuta|fecha|^data|^tag$|^buchung$|päivä`)
	titleBooked  = regexp.MustCompile(`book|buchung|completed|post(ed|ing)|boekdatum|comptab|contab`)
	titleAmount  = regexp.MustCompile(`amount|betrag|umsatz|montant|importe|importo|bedrag|kwota|belopp|beløb|^value$|^wert$|^valor|^summa$|^määrä`)
	titleOut     = regexp.MustCompile(`paid out|money out|withdraw|debit|débit|debet|soll|ausgang|belastung|lastschrift|cargo|addebit|^dare|uscit|uitga|^af$|^out$|^dr\b|\bdr\.?\)?$`)
	titleIn      = regexp.MustCompile(`paid in|money in|deposit|credit|crédit|kredit|haben|eingang|gutschrift|abono|accredit|^avere|entrat|^bij$|^in$|^cr\b|\bcr\.?\)?$`)
	titleBalance = regexp.MustCompile(`balance|saldo|solde|kontostand|\bbal\b`)
	titleFee     = regexp.MustCompile(`\bfees?\b|charges?\b|commis|comisi|gebühr|gebuehr|entgelt|spesen|provision|frais|kosten|\bspese\b`)
	titleNet     = regexp.MustCompile(`^net(to)?\b`)
	titleGross   = regexp.MustCompile(`^(gross|brut)`)
	titleStatus  = regexp.MustCompile(`status|^(\pL+ )?state$|^(statut|état|estado|stato|zustand|stan)$`)
	titleMoney   = regexp.MustCompile(`^(\pL+ )?(currency|ccy|curr\.?|devise|divisa|moneda|munt|muntsoort|valuta|valuuta|waluta)( code)?$|währung|waehrung|^whg\.?$`)
	titleSent    = regexp.MustCompile(`orig|foreign|fremd|source|target|local|instructed|exchange|ursprung|counter`)
	// titleBank decides under which reference a row is recorded. A further title would record old rows again.
	titleBank = regexp.MustCompile(`^(bank'?s?|transaction|entry|booking|unique|archive|archiving|transferwise)[ -]?(id|ref\.?|reference|number|no\.?|code id)$|^id$|^fitid$|` +
		`acctsvcrref|^(bank|buchungs|transaktions|umsatz)[ -]?(referenz|id|nummer|nr\.?)$|^transactie ?(referentie|id)$|^référence (bancaire|de l'opération)$`)
	titleOrder   = regexp.MustCompile(`end[ -]?to[ -]?end`)
	titleParty   = regexp.MustCompile(`^(name|naam|nom|payee|payer|beneficiary|counter ?party( name)?|partner ?name|empfänger|auftraggeber|beguenstigter.*|begünstigter.*)$`)
	titleText    = regexp.MustCompile(`descri|text|detail|memo|narrat|refer|purpose|message|remark|note|zweck|libell|concepto|causale|omschrijving|mededeling|name|payee|payer|^nom\b|naam|contrepartie`)
	titleAccount = regexp.MustCompile(`^(iban )?(auftragskonto|kontoinhaber)|^own (account|iban)|^rekening(nummer)?$|^numéro de compte$|^iban/bban$|^account( number| no\.?| iban)?$`)
	// titleAside matches further titles of columns that have neither amounts nor their signs.
	titleAside = regexp.MustCompile(`particular|categor|channel|branch|countr|\bcity|\bbank$|product|cheque|\bchq|\bcheck|receipt\b|limit|creditor|debitor|` +
		`sender|recipient|beneficiar|counter.?part|customer|merchant|partner|empfänger|auftraggeber|^(from|to|user|account|method|location|source|tags?|labels?)$|` +
		`\b(number|no|nr|id|iban|bic|rate|time)\b|nummer`)
	// titlePaid matches a title of amounts that the holder of the account or the other side may have paid.
	titlePaid = regexp.MustCompile(`\b(paid|sent|spent)\b`)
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

// Words for the sign.
var (
	// wordIn and wordOut match the words that banks write in a column for the sign.
	wordIn  = regexp.MustCompile(`^(\+|c|cr|crdt|credit|crédit|credito|crédito|k|kredit|kreedit|h|haben|haber|avere|bij|(money |paid )?in|incoming|eingang|gutschrift|deposit|ma)\.?$`)
	wordOut = regexp.MustCompile(`^(-|d|dr|db|dbit|debit|débit|debito|débito|debet|deebet|s|soll|debe|dare|af|(money |paid )?out|outgoing|ausgang|belastung|lastschrift|withdrawal|wn)\.?$`)
	// wordMeans matches a word for the means of a payment. A column of such words has no signs.
	wordMeans = regexp.MustCompile(`transfer|überweisung|virement|bonifico|overboeking|top.?up|faster payment|^(sepa|wire|ach|swift|bacs)$`)
	// titleSide matches the title of the column for the sign.
	titleSide = regexp.MustCompile(`^([dcsh]|dr|cr)[ /-]?([dcksh]|cr|dr)$|(deb|soll|\baf\b).*(cred|kre|haben|bij)|(cred|haben).*(deb|soll)|cdtdbt|^sign$|direction|richtung|^sens$|^in ?/ ?out$`)
	// titleKind matches that of a column which may have such words.
	titleKind = regexp.MustCompile(`(typ|type|tipo|kind|soort|rodzaj|\bart|sart)$`)
	// anyWord matches a cell that could be a word for the sign in any language. twoWords could be one too.
	anyWord  = regexp.MustCompile(`^[\pL\pM]{1,16}\.?$`)
	twoWords = regexp.MustCompile(`^[\pL\pM]{1,16}([ -][\pL\pM]{1,16})?\.?$`)
)
