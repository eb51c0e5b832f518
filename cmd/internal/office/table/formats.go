package table

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// keptDigits is the precision of a number in a spreadsheet.
const keptDigits = 15

// formats says what the numbers of a workbook mean.
type formats struct {
	styles []format
	// uncalculated marks the workbook of a program that saves 0 as the result of each formula.
	uncalculated bool
	// decimals are those of the steps against which noise is judged. With 0, the reader of the cells does that.
	decimals int
	epoch    time.Time // the day with the number 0
}

// format is the meaning of a number.
type format struct {
	date, clock bool   // it counts days, and the cell shows its day or its time of day
	percent     bool   // the cell shows it multiplied by 100
	boolean     bool   // the cell shows a tick or a word such as TRUE instead
	unit        string // a text beside the digits, such as a currency
	thousands   int    // the cell shows the number divided by 1,000 so many times
	digits      int    // zeros fill a whole number to this length, as in the number of a meter
}

// AnyCurrency stands behind a number in one of Excel's built-in formats for money. These show the currency of the
// computer that opens the file.
const AnyCurrency = "¤"

// styleSheet is the part of a workbook with the formats of its cells.
type styleSheet struct {
	Codes []struct {
		ID   int    `xml:"numFmtId,attr"`
		Code string `xml:"formatCode,attr"`
	} `xml:"numFmts>numFmt"`
	Styles []struct {
		ID int `xml:"numFmtId,attr"`
	} `xml:"cellXfs>xf"`
}

// formats returns the meaning of each style.
func (s styleSheet) formats() []format {
	own := map[int]format{}
	for _, one := range s.Codes {
		own[one.ID] = formatOf(one.ID, one.Code)
	}
	styles := make([]format, len(s.Styles))
	for i, style := range s.Styles {
		var has bool
		if styles[i], has = own[style.ID]; !has {
			styles[i] = builtIn(style.ID)
		}
	}
	return styles
}

// builtIn returns the meaning of a format that has no code (ECMA-376, 18.8.30). Those from 27 to 36 and from 50 to 58
// are East Asian, and those from 59 to 81 are Thai.
func builtIn(id int) format {
	within := func(from, to int) bool { return id >= from && id <= to }
	switch {
	case within(5, 8), id == 42, id == 44, within(63, 66):
		return format{unit: AnyCurrency}
	case within(9, 10), within(67, 68):
		return format{percent: true}
	case id == 22, id == 77:
		return format{date: true, clock: true}
	case within(14, 17), within(27, 31), id == 36, within(50, 58), within(71, 74), id == 81:
		return format{date: true}
	case within(18, 21), within(32, 35), within(45, 47), within(75, 80):
		return format{clock: true}
	}
	return format{}
}

var (
	// literals matches the parts of a format's code that say nothing about its kind.
	literals = lazyregexp.New(`"[^"]*"|[\\_*].|(?i:general|standard|am/pm|\[[^hms\]][^\]]*\]|\[magenta\])`)
	// shown matches the parts of a code, with a group for those that the cell shows as text: in quotes, as a currency in
	// brackets, behind a backslash, or as a sign of its own.
	shown = lazyregexp.New(`"([^"]*)"|\[\$([^\]-]*)[^\]]*\]|\\(.)|[_*].|\[[^\]]*\]|([\p{Sc}%])|(;)`)
	// scaled matches commas behind the digits.
	scaled = lazyregexp.New(`^[^;]*[0#](,+)([^0#,;]*)(;|$)`)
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
		return builtIn(id)
	}
	if showsTick(code) {
		return format{boolean: true}
	}
	letters := strings.ToLower(literals.ReplaceAllString(code, ""))
	f := format{clock: strings.ContainsAny(letters, "hs")}
	f.date = strings.ContainsAny(letters, "dy") || !f.clock && strings.Contains(letters, "m")
	if f.isTime() {
		return f
	}
	if strings.Contains(letters, "%") {
		return format{percent: true}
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

// showsTick reports whether a format has a tick instead of digits, as LibreOffice's "TRUE";"TRUE";"FALSE" does.
func showsTick(code string) bool {
	first, _, _ := strings.Cut(code, ";")
	ticked, _ := Tick(strings.Trim(first, `"\ `))
	return ticked || strings.EqualFold(code, "boolean")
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
	value, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return number
	}
	switch as := f.of(style); {
	case as.boolean:
		return booleanText(value != 0)
	case as.percent:
		return numberText("", value*100, 0) + "%"
	case as.isTime():
		return f.timeText(value, as)
	case as.thousands > 0:
		return numberText("", value/math.Pow10(3*as.thousands), 0) + " " + as.unit
	case as.unit != "":
		return f.amountText(number, value, as) + " " + as.unit
	default:
		return f.amountText(number, value, as)
	}
}

// amountText is [numberText] without noise, if the steps are known.
func (f formats) amountText(number string, value float64, as format) string {
	text := numberText(number, value, as.digits)
	if f.decimals == 0 {
		return text
	}
	clean := WithoutNoise(text, f.decimals)
	if clean == text {
		return text
	}
	value, _ = strconv.ParseFloat(clean, 64) // it is a number
	return numberText(clean, value, as.digits)
}

func booleanText(is bool) string {
	if is {
		return "TRUE"
	}
	return "FALSE"
}

// isoText writes a cell that has its time as ISO 8601. A midnight is a day, unless the cell shows the time.
func (f formats) isoText(iso string, style int) string {
	day, clock, _ := strings.Cut(iso, "T")
	if day != "" && strings.Trim(clock, "0:.Z") == "" && !f.of(style).clock {
		return day
	}
	return strings.TrimPrefix(iso, "T")
}

// timeText writes a number of days. One that is no day gets a mark, so that no reader takes it for a number.
func (f formats) timeText(value float64, as format) string {
	const day, lastDay = 24 * 60 * 60, 2_958_465 // of the year 9999
	if isDay := value >= 0 && value <= lastDay; !isDay {
		return numberText("", value, 0) + " (as a date)"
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
		number = strconv.FormatFloat(value, 'e', keptDigits-1, 64)
		value, _ = strconv.ParseFloat(number, 64) // it is a number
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
	typedDecimal = lazyregexp.New(`^-?[0-9]+,[0-9]+$`)
	typedOpen    = lazyregexp.New(`^-?[1-9][0-9]{0,2}[.,][0-9]{3}$`)
)

// asText marks a number whose decimal mark is open, although the numbers around it have a point.
const asText = " (as text)"

// amongNumbers writes a text in a column of numbers. Those have a decimal point, which says nothing about a
// number that somebody typed as text. One that may have thousands is marked, so that no reader takes it.
func amongNumbers(text string) string {
	switch {
	case typedOpen.MatchString(text):
		return text + asText
	case typedDecimal.MatchString(text):
		value, _ := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64) // it is a number
		return numberText("", value, 0)
	}
	return text
}
