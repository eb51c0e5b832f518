package cell

import "strings"

// Numeral is a number as a cell has it. Its reader decides which words may stand beside it.
type Numeral struct {
	Digits   string // with the separators of thousands and the decimal mark
	Exponent string // of ten, with its sign
	Sign     string // "+", "-" or ""; accountants write -1 as (1) or 1- too
	Before   string // the text before the digits, such as a currency
	After    string // and that behind them, such as a unit
}

// Number splits a cell with one number. Its digits may still be malformed, see [Numeral.Plain].
func Number(text string) (n Numeral, ok bool) {
	text = strings.TrimPrefix(strings.TrimSpace(Normal(text)), "'") // a spreadsheet's mark of a text
	first := strings.IndexAny(text, "0123456789")
	if first < 0 {
		return n, false
	}
	if first > 0 && isMark(text[first-1]) {
		first--
	}
	end := first
	for end < len(text) && continuesDigits(text[end:]) {
		end++
	}
	n.Digits = text[first:end]
	n.Exponent, n.After = cutExponent(text[end:])
	n.Before = text[:first]
	return n, n.takeSign()
}

func isMark(c byte) bool { return c == '.' || c == ',' }

// continuesDigits reports whether a text begins with a digit or a separator of digits.
func continuesDigits(text string) bool {
	if text[0] == ' ' || text[0] == '\'' {
		return len(text) > 1 && IsDigit(text[1])
	}
	return IsDigit(text[0]) || isMark(text[0])
}

// cutExponent separates an exponent such as e-07 from the text behind it.
func cutExponent(text string) (exponent, rest string) {
	if len(text) < 2 || text[0] != 'e' && text[0] != 'E' {
		return "", text
	}
	digits := strings.TrimLeft(text[1:], "+-")
	rest = strings.TrimLeft(digits, "0123456789")
	if len(rest) == len(digits) {
		return "", text
	}
	return text[1 : len(text)-len(rest)], rest
}

// takeSign moves the sign out of the texts beside the digits. It may stand on either side of a currency.
func (n *Numeral) takeSign() (ok bool) {
	if strings.HasPrefix(n.Before, "(") && strings.HasSuffix(n.After, ")") {
		n.Before, n.After, n.Sign = n.Before[1:], n.After[:len(n.After)-1], "-"
	}
	for _, side := range []*string{&n.Before, &n.After} {
		text := strings.TrimSpace(*side)
		for _, sign := range []string{"-", "+"} {
			bare := strings.TrimSuffix(strings.TrimPrefix(text, sign), sign)
			if bare == text {
				continue
			}
			if n.Sign != "" && n.Sign != sign {
				return false
			}
			n.Sign, text = sign, strings.TrimSpace(bare)
		}
		*side = text
	}
	return true
}

// Mark returns the decimal mark that the digits show, or 0 if they have no point or comma. A single mark before three
// digits may also separate thousands, as in 1.250. It is then open.
func (n Numeral) Mark() (mark byte, isOpen bool) {
	at := len(n.Digits) - 1
	for at >= 0 && !isMark(n.Digits[at]) {
		at--
	}
	if at < 0 {
		return 0, false
	}
	mark = n.Digits[at]
	before, after := n.Digits[:at], n.Digits[at+1:]
	if len(after) != 3 || before == "" || before[0] == '0' || n.Exponent != "" {
		return mark, false
	}
	if strings.IndexByte(before, mark) >= 0 { // 1,234,567
		return OtherMark(mark), false
	}
	return mark, len(before) <= 3
}

// OtherMark returns the comma for the point, and the point for the comma.
func OtherMark(mark byte) byte { return '.' + ',' - mark }

// Plain returns the digits as 1234.5, given the decimal mark. The other mark, spaces and apostrophes may separate
// thousands. It returns false if they stand anywhere else.
func (n Numeral) Plain(mark byte) (string, bool) {
	whole, fraction, _ := strings.Cut(n.Digits, string(rune(mark)))
	if fraction != "" && !IsDigits(fraction) {
		return "", false
	}
	if whole == "" {
		whole = "0"
	}
	if !IsDigits(whole) {
		if !hasGroups(whole) || whole[0] == '0' && fraction == "" { // 0,123 has no thousands
			return "", false
		}
		whole = withoutSeparators.Replace(whole)
	}
	if fraction == "" {
		return whole, true
	}
	return whole + "." + fraction, true
}

var withoutSeparators = strings.NewReplacer(".", "", ",", "", " ", "", "'", "")

// hasGroups reports whether the separators of a whole number stand between thousands, or between lakhs as in 1,23,456.
func hasGroups(whole string) bool {
	digits := 0
	for i := len(whole) - 1; i >= 0; i-- {
		if IsDigit(whole[i]) {
			digits++
			continue
		}
		isLakh := digits == 2 && whole[i] == ',' && i+3 < len(whole)
		if digits != 3 && !isLakh {
			return false
		}
		digits = 0
	}
	return digits > 0 && digits <= 3
}

// IsZero reports whether the number has no digit but 0.
func (n Numeral) IsZero() bool {
	for i := range len(n.Digits) {
		if n.Digits[i] >= '1' && n.Digits[i] <= '9' {
			return false
		}
	}
	return true
}
