package table

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/xuri/excelize/v2"
)

// keptDigits is the precision of a number in a spreadsheet.
const keptDigits = 15

// formats says what the numbers of a workbook mean.
type formats struct {
	styles []format
	epoch  time.Time // the day with the number 0
}

// format is the meaning of a number.
type format struct {
	date, clock bool   // it counts days, and the cell shows its day or its time of day
	unit        string // a text behind the digits
	digits      int    // zeros fill a whole number to this length, as in the number of a meter
}

func formatsOf(file *excelize.File) (formats, error) {
	f := formats{epoch: time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)}
	properties, err := file.GetWorkbookProps()
	if properties.Date1904 != nil && *properties.Date1904 {
		f.epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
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
	// unitBehind matches a text behind the digits, in quotes or with a backslash before each letter.
	unitBehind = regexp.MustCompile(`^[^;"]*(?:[0#]|General)(?:\\? )*("[^"]*\pL[^"]*"|(?:\\[\pL\pN ])+)`)
)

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
	if found := unitBehind.FindStringSubmatch(code); found != nil {
		f.unit = strings.Trim(strings.ReplaceAll(found[1], `\`, ""), `" `)
	}
	if strings.Trim(code, "0") == "" {
		f.digits = len(code)
	}
	return f
}

// text writes a number as its style means it.
func (f formats) text(number string, style int) string {
	const day, lastDay = 24 * 60 * 60, 2_958_465 // of the year 9999
	value, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return number
	}
	var as format
	if style >= 0 && style < len(f.styles) {
		as = f.styles[style]
	}
	if !as.date && !as.clock || !(value >= 0 && value <= lastDay) {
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
func numberText(number string, value float64, digits int) string {
	if strings.Trim(number, "0123456789") != "" { // Programs write long numbers of meters in full.
		value, _ = strconv.ParseFloat(strconv.FormatFloat(value, 'e', keptDigits-1, 64), 64) // it is a number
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
