package bankstatement

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var (
	// written matches an amount without spaces, in upper case: sign, currency, digits, currency, sign.
	written = regexp.MustCompile(`^(\(?[-+]?)([A-Z]{3}|[€$£]|)([-+]?)(\d[\d.,']*)([A-Z]{3}|[€$£]|)([-+]?)(DR|CR|D|C|S|H|)\)?$`)
	// grouped matches the digits before the point.
	grouped = regexp.MustCompile(`^(\d+|\d{1,3}([.,']\d{2,3})*[.,']\d{3})$`)
	signs   = strings.NewReplacer("−", "-", "–", "-", "’", "'")
)

var errNoAmount = errors.New("its amount cannot be read")

// parseAmount returns the minor units of an amount as banks write it, and whether it has a sign. The last
// point or comma separates the fraction. Before three digits it separates thousands, unless the money has
// as many decimals.
func parseAmount(cell string, money phrase.Money) (minor *big.Int, signed bool, err error) {
	part := written.FindStringSubmatch(signs.Replace(strings.ToUpper(strings.Join(strings.Fields(cell), ""))))
	if part == nil {
		return nil, false, errNoAmount
	}
	whole, fraction := part[4], ""
	if i := strings.LastIndexAny(whole, ".,"); i >= 0 && (len(whole)-i != 4 || money.Decimals >= 3) {
		point := whole[i : i+1]
		if whole, fraction = whole[:i], strings.TrimRight(whole[i+1:], "0"); strings.Contains(whole, point) {
			return nil, false, errNoAmount
		}
	}
	if !grouped.MatchString(whole) || len(fraction) > int(money.Decimals) {
		return nil, false, errNoAmount
	}
	for _, currency := range []string{part[2], part[5]} {
		if currency != "" && currency[0] >= 'A' && currency[0] <= 'Z' && currency != strings.ToUpper(money.Symbol) && len(money.Symbol) == 3 {
			return nil, false, fmt.Errorf("it is in %s, and the cluster keeps %s", currency, money.Symbol)
		}
	}
	digits := strings.NewReplacer(".", "", ",", "", "'", "").Replace(whole) + fraction + strings.Repeat("0", int(money.Decimals)-len(fraction))
	minor, _ = new(big.Int).SetString(digits, 10)
	sign := part[1] + part[3] + part[6] + part[7]
	if strings.ContainsAny(sign, "(-DS") {
		minor.Neg(minor)
	}
	return minor, sign != "", nil
}

// sides are the words that banks write in a column for the sign. True means that money came in.
var sides = map[string]bool{
	"+": true, "C": true, "CR": true, "CRDT": true, "CREDIT": true, "H": true, "HABEN": true, "BIJ": true, "IN": true,
	"-": false, "D": false, "DR": false, "DBIT": false, "DEBIT": false, "S": false, "SOLL": false, "AF": false, "OUT": false,
}

var (
	dayNumbers = regexp.MustCompile(`^(\d{1,4})[-./ ]+(\d{1,2})[-./ ]+(\d{1,4})(?:[ T,].*)?$`)
	dayPacked  = regexp.MustCompile(`^(\d{4})(\d{2})(\d{2})$`)
	dayName    = regexp.MustCompile(`^(\d{1,2})[-. /]*(\pL{3,})[-. /]*(\d{2,4})(?:[ T,].*)?$`)
	nameDay    = regexp.MustCompile(`^(\pL{3,})[-. ]*(\d{1,2})[-., ]+(\d{4})$`)
)

// months are the beginnings of the months' names in English, German, French, Spanish, Italian and Dutch.
var months = []string{"jan ene gen", "feb fév feb", "mar mär mrt maa", "apr avr abr", "may mai mag mei", "jun juin giu", "jul juil lug", "aug aoû ago", "sep set", "oct okt ott", "nov", "dec dez déc dic"}

// parseDay reads a day as banks write it. Numbers as in 7/12/2026 need the order.
func parseDay(cell string, monthFirst bool) (time.Time, bool) {
	cell = strings.TrimSpace(cell)
	if p := dayPacked.FindStringSubmatch(cell); p != nil {
		return dayOf(p[1], p[2], p[3])
	}
	if p := dayNumbers.FindStringSubmatch(cell); p != nil {
		switch {
		case len(p[1]) == 4:
			return dayOf(p[1], p[2], p[3])
		case monthFirst:
			return dayOf(p[3], p[1], p[2])
		}
		return dayOf(p[3], p[2], p[1])
	}
	if p := dayName.FindStringSubmatch(cell); p != nil {
		return dayOf(p[3], monthOf(p[2]), p[1])
	}
	if p := nameDay.FindStringSubmatch(cell); p != nil {
		return dayOf(p[3], monthOf(p[1]), p[2])
	}
	return time.Time{}, false
}

// monthOf returns the number of a month.
func monthOf(name string) string {
	name = strings.ToLower(name)
	for i, beginnings := range months {
		for _, beginning := range strings.Fields(beginnings) {
			if strings.HasPrefix(name, beginning) {
				return strconv.Itoa(i + 1)
			}
		}
	}
	return "0"
}

func dayOf(year, month, day string) (time.Time, bool) {
	if len(year) == 2 {
		year = "20" + year
	}
	at, err := time.Parse("2006-1-2", year+"-"+strings.TrimPrefix(month, "0")+"-"+strings.TrimPrefix(day, "0"))
	return at, err == nil
}
