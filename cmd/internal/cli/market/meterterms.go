package market

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// none removes the end or the highest register of a meter.
const none = "none"

var (
	// clock matches a duration as spreadsheets write it, and minutesOrHours one with the unit in words.
	clock          = regexp.MustCompile(`^([0-9]{1,2}):([0-9]{2})(?::([0-9]{2}))?$`)
	minutesOrHours = regexp.MustCompile(`^([0-9]+) ?(?:(m)in(?:utes?)?|(h)(?:ours?|r)|(d)ays?|([smhd]))\.?$`)
	// wholeNumber matches one as spreadsheets write it. Three zeros could be thousands.
	wholeNumber = regexp.MustCompile(`^([0-9])(?:[.,](?:0{0,2}|0{4,}))?$`)
)

// usualDecimals returns the decimals of a meter for which none are given. A gateway sends the steps that its
// device counts, so a wrong guess would pay a multiple. other serves for units of which nothing is known.
func usualDecimals(market, counted, other string) (string, error) {
	preset, isPreset := genesis.PresetMarket(market)
	size, isEnergy := unit.Power(unit.KWh, counted)
	switch {
	case isPreset && preset.Unit == counted:
		return strconv.Itoa(int(preset.Decimals)), nil
	case isEnergy && size == 0:
		return "3", nil
	case isEnergy:
		return "", fmt.Errorf("the decimals are missing, and market %s counts %s: a meter that counts Wh has %d there", market, counted, 3-size)
	case counted == "":
		return "", fmt.Errorf("the decimals are missing, and no node told the unit of market %s", market)
	case isPreset || other == "":
		return "", fmt.Errorf("the decimals are missing: with 3, the register counts steps of 0.001 %s", counted)
	}
	return other, nil
}

// usualInterval returns the interval of a meter for which none is given, or "".
func usualInterval(market string) string {
	if preset, ok := genesis.PresetMarket(market); ok {
		return (time.Duration(preset.IntervalMs) * time.Millisecond).String()
	}
	return ""
}

// parseTerms reads the stated terms of a meter whose market counts in a unit. The cells must have the decimals.
func parseTerms(r listedMeter, counted string, calendar *entered.Calendar) (fsm.MeterChange, error) {
	cells := r.cells
	origin := entered.Origin(r.line > 0)
	digit := wholeNumber.FindStringSubmatch(cells["decimals"])
	if digit == nil {
		return fsm.MeterChange{}, fmt.Errorf("decimals %.20q: want 0 to %d", cells["decimals"], oracle.MaxDecimals)
	}
	p := termParser{cells: cells, counted: counted, decimals: digit[1][0] - '0'}
	ch := fsm.MeterChange{
		Meter: cells["meter"], Market: p.text("market"), Provider: p.text("provider"), Payer: p.text("payer"), Decimals: &p.decimals,
		IntervalMs: p.interval(), Capacity: p.quantity("capacity", origin.Capacity),
		Start: p.quantity("start", origin.Quantity), Highest: p.quantity("highest", origin.Quantity),
		CountsFrom: p.time("counts from", calendar.Begin), Until: p.time("until", calendar.End),
	}
	if p.err == nil && ch.CountsFrom != nil && *ch.CountsFrom > calendar.Now.UnixMilli() {
		p.fail("counts from", errors.New("want a time in the past"))
	}
	if flaw := fsm.CheckForm(&fsm.SetMeters{Meters: []fsm.MeterChange{ch}}, nil); p.err == nil && flaw != nil {
		p.err = errors.New(words.Flaw(flaw))
	}
	return ch, p.err
}

// termParser reads cells, and keeps the first error. Its methods return nil for an empty cell.
type termParser struct {
	cells    map[string]string
	counted  string
	decimals uint8
	err      error
}

func (p *termParser) fail(title string, err error) {
	if p.err == nil && err != nil {
		p.err = fmt.Errorf("%s %.40q: %w", title, p.cells[title], err)
	}
}

func (p *termParser) text(title string) *string {
	if p.cells[title] == "" {
		return nil
	}
	return new(p.cells[title])
}

func (p *termParser) interval() *int64 {
	text := strings.ToLower(p.cells["interval"])
	if text == "" {
		return nil
	}
	d, err := words.ParseDuration(minutesOrHours.ReplaceAllString(clock.ReplaceAllString(text, "${1}h${2}m0${3}s"), "$1$2$3$4$5"))
	if err != nil || d < time.Millisecond {
		p.fail("interval", errors.New("want a duration such as 15m or 1h"))
	}
	return new(d.Milliseconds())
}

func (p *termParser) time(title string, parse func(string) (int64, error)) *int64 {
	switch text := p.cells[title]; {
	case text == "":
		return nil
	case title == "until" && strings.EqualFold(text, none):
		return new(int64)
	}
	at, err := parse(p.cells[title])
	p.fail(title, err)
	return &at
}

// quantity reads register units. A bare number has the unit of the column "unit", or else that of the market.
func (p *termParser) quantity(title string, parse func(text, market string, decimals uint8) (uint64, error)) *uint64 {
	text := p.cells[title]
	switch {
	case text == "":
		return nil
	case title == "highest" && strings.EqualFold(text, none):
		return new(uint64)
	}
	number, typed := entered.SplitQuantity(text)
	inColumn := strings.TrimSpace(number + " " + p.cells["unit"])
	if typed == "" {
		text = inColumn
	}
	n, err := parse(text, p.counted, p.decimals)
	switch other, unread := parse(inColumn, p.counted, p.decimals); {
	case err != nil:
		p.err = cmp.Or(p.err, fmt.Errorf("%s %w", title, err))
	case p.cells["unit"] != "" && unread == nil && other != n:
		p.fail(title, fmt.Errorf("the column unit has %.20q: delete one of the two units", p.cells["unit"]))
	case title == "highest" && n == 0:
		p.fail(title, fmt.Errorf("it must be above 0; %q removes the limit", none))
	}
	return &n
}

// carried writes register units of a meter so that they can be read for another market or with other decimals.
func carried(m api.Meter, n api.Uint64, counted string) string {
	if counted == m.Unit {
		return unit.Plain(uint64(n), m.Decimals)
	}
	return unit.Plain(uint64(n), m.Decimals) + " " + m.Unit
}

// sameSteps returns the decimals with which a meter counts the same steps in a market of another unit.
func sameSteps(m api.Meter, counted string) (string, error) {
	size, ok := unit.Power(m.Unit, counted)
	if decimals := int(m.Decimals) - size; ok && decimals >= 0 && decimals <= oracle.MaxDecimals {
		return strconv.Itoa(decimals), nil
	}
	return "", fmt.Errorf("meter %s counts steps of %s, and no decimals give these in %s: specify its decimals", m.Meter, unit.Quantity(1, m.Decimals, m.Unit), counted)
}
