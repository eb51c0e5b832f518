package table

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/xuri/excelize/v2"
)

// keptDigits is the precision of a number in a spreadsheet.
const keptDigits = 15

// formats says what the numbers of a workbook mean.
type formats struct {
	styles []format
	// uncalculated marks the workbook of a program that saves 0 as the result of each formula.
	uncalculated bool
	epoch        time.Time // the day with the number 0
}

// format is the meaning of a number.
type format struct {
	date, clock bool   // it counts days, and the cell shows its day or its time of day
	unit        string // a text beside the digits, such as a currency
	thousands   int    // the cell shows the number divided by 1,000 so many times
	digits      int    // zeros fill a whole number to this length, as in the number of a meter
}

func formatsOf(file *excelize.File) (formats, error) {
	f := formats{epoch: time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)}
	properties, err := file.GetWorkbookProps()
	if properties.Date1904 != nil && *properties.Date1904 {
		f.epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	if c := file.WorkBook.CalcPr; c != nil && c.FullCalcOnLoad != nil {
		f.uncalculated = *c.FullCalcOnLoad
	}
	if err != nil || file.Styles == nil || file.Styles.CellXfs == nil {
		return f, err
	}
	codes := map[int]string{}
	if own := file.Styles.NumFmts; own != nil {
		for _, one := range own.NumFmt {
			codes[one.NumFmtID] = one.FormatCode
		}
	}
	f.styles = make([]format, len(file.Styles.CellXfs.Xf))
	for i, style := range file.Styles.CellXfs.Xf {
		if id := style.NumFmtID; id != nil {
			f.styles[i] = formatOf(*id, codes[*id])
		}
	}
	return f, nil
}

var (
	// literals matches the parts of a format's code that say nothing about its kind.
	literals = regexp.MustCompile(`"[^"]*"|[\\_*].|(?i:general|standard|am/pm|\[[^hms\]][^\]]*\]|\[magenta\])`)
	// shown matches the parts of a code, with a group for those that the cell shows as text: in quotes, as a currency in
	// brackets, behind a backslash, or as a sign of its own.
	shown = regexp.MustCompile(`"([^"]*)"|\[\$([^\]-]*)[^\]]*\]|\\(.)|[_*].|\[[^\]]*\]|([\p{Sc}%])|(;)`)
	// scaled matches commas behind the digits.
	scaled = regexp.MustCompile(`^[^;]*[0#](,+)([^0#,;]*)(;|$)`)
)

// unitIn returns the text that the code of a format writes beside a number above zero.
func unitIn(code string) (unit string) {
	for _, found := range shown.FindAllStringSubmatch(code, -1) {
		if found[5] != "" {
			break
		}
		unit += strings.Join(found[1:], "")
	}
	return strings.TrimFunc(unit, func(r rune) bool { return !unicode.In(r, unicode.L, unicode.N, unicode.Sc) && r != '%' && r != '°' })
}

// formatOf returns the meaning of a format, which has a code unless it is built in.
func formatOf(id int, code string) format {
	if code == "" {
		within := func(from, to int) bool { return id >= from && id <= to }
		return format{
			date:  within(14, 17) || id == 22 || within(27, 31) || id == 36 || within(50, 58),
			clock: within(18, 22) || within(32, 35) || within(45, 47),
		}
	}
	letters := strings.ToLower(literals.ReplaceAllString(code, ""))
	f := format{clock: strings.ContainsAny(letters, "hs")}
	f.date = strings.ContainsAny(letters, "dy") || !f.clock && strings.Contains(letters, "m")
	if f.isTime() {
		return f
	}
	f.unit = unitIn(code)
	if found := scaled.FindStringSubmatch(letters); found != nil && f.unit != "" {
		f.thousands = len(found[1])
	}
	if strings.Trim(code, "0") == "" {
		f.digits = len(code)
	}
	return f
}

func (f formats) of(style int) format {
	if style < 0 || style >= len(f.styles) {
		return format{}
	}
	return f.styles[style]
}

func (f format) isTime() bool { return f.date || f.clock }

// text writes a number as its style means it.
func (f formats) text(number string, style int) string {
	const day, lastDay = 24 * 60 * 60, 2_958_465 // of the year 9999
	value, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return number
	}
	as := f.of(style)
	if !as.isTime() || !(value >= 0 && value <= lastDay) {
		if as.thousands > 0 {
			number, value = "", value/math.Pow10(3*as.thousands)
		}
		return strings.TrimSpace(numberText(number, value, as.digits) + " " + as.unit)
	}
	seconds := int64(math.Round(value * day))
	at := time.Unix(f.epoch.Unix()+seconds, 0).UTC()
	switch {
	case seconds < 2*day: // A time of day may be 24:00 or 25:00.
		return fmt.Sprintf("%02d:%02d:%02d", seconds/3600, seconds/60%60, seconds%60)
	case seconds%day == 0 && !as.clock:
		return at.Format(time.DateOnly)
	}
	return at.Format(time.DateTime)
}

// numberText writes a number with the digits that a spreadsheet keeps. It never has exactly three decimals, so
// nobody takes its point for a separator of thousands.
// A longer one that has lost digits is written as a power of ten, as a spreadsheet does.
func numberText(number string, value float64, digits int) string {
	whole := number != "" && strings.Trim(number, "0123456789") == ""
	switch {
	case math.Abs(value) >= 1e15 && (!whole || len(strings.TrimRight(number, "0")) <= keptDigits):
		return strconv.FormatFloat(value, 'E', -1, 64)
	case !whole:
		// The difference of two numbers has noise in its last digits: 1000.1 - 1000 is 0.100000000000023.
		const decimals = 11
		number = strconv.FormatFloat(value, 'e', keptDigits-1, 64)
		value, _ = strconv.ParseFloat(number, 64) // it is a number
		value, _ = strconv.ParseFloat(strconv.FormatFloat(value, 'f', decimals, 64), 64)
		number = strconv.FormatFloat(value, 'f', -1, 64)
	}
	switch _, fraction, _ := strings.Cut(number, "."); {
	case len(fraction) == 3:
		return number + "0"
	case fraction == "" && value >= 0:
		return strings.Repeat("0", max(0, digits-len(number))) + number
	}
	return number
}

var (
	typedDecimal = regexp.MustCompile(`^-?[0-9]+,[0-9]+$`)
	typedOpen    = regexp.MustCompile(`^-?[1-9][0-9]{0,2}[.,][0-9]{3}$`)
)

// amongNumbers writes a text in a column of numbers. Those have a decimal point, which says nothing about a
// number that somebody typed as text. One that may have thousands is marked, so that no reader takes it.
func amongNumbers(text string) string {
	switch {
	case typedOpen.MatchString(text):
		return text + " (as text)"
	case typedDecimal.MatchString(text):
		value, _ := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64) // it is a number
		return numberText("", value, 0)
	}
	return text
}
