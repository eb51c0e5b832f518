package portalcsv

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// setUnit decides the unit of a column: its own, else that of the options, of the lines above
// the header, or kWh.
func (l *layout) setUnit(v *valueColumn, o intervals.Options, above []unit, explicit bool) error {
	given := units[string(o.Unit)]
	hasOwn := v.unit.kind != noUnit && v.unit.kind != otherUnit
	v.unitAt = l.unitColumn(v.index, hasOwn)
	switch beside := l.otherUnit(*v); {
	case l.columns[v.index].affix == "%":
		return fmt.Errorf("the column %q has percentages: if they are energy, format its cells as numbers", l.names[v.index])
	case hasOwn && beside != "" && o.Unit == "":
		return doubt.Ask(fmt.Sprintf("the title %q names another unit than %q beside its values", l.names[v.index], beside),
			doubt.With("unit", string(v.unit.name)), unitAnswer(beside))
	case hasOwn && beside != "":
		v.unit, v.unitAt = given, none
	case !hasOwn && len(above) == 1 && above[0] != given && o.Unit != "" && len(o.Forms) > 0 && !o.HasFlag("unit"):
		return doubt.Ask(fmt.Sprintf("the mapping has %s, but the lines above the header name %s", o.Unit, above[0].name),
			oneOf("unit", string(cmp.Or(above[0].name, intervals.KWh)), string(o.Unit))...)
	case v.unit.kind == energyUnit && given.kind == powerUnit && slices.ContainsFunc(l.values, l.isBarePower):
		// The unit of the options is that of the other column.
	case o.Unit != "" && (!hasOwn || explicit):
		v.unit = given
	case o.Unit != "" && v.unit.name != given.name:
		return doubt.Ask(fmt.Sprintf("the column %q has values in %s, but --unit is %s", l.names[v.index], v.unit.name, o.Unit),
			doubt.With("unit", string(v.unit.name)), doubt.With("value-column", l.columns[v.index].ref()).Means("beside --unit"))
	case v.unitAt == none && o.Unit == "" && l.hasUnknownUnit(*v, l.hasUnitLabel || o.IsConfirmed):
		problem := fmt.Sprintf("the title %q may name a unit that the program does not know", l.names[v.index])
		return doubt.Ask(problem, oneOf("unit", "kwh", "wh", "kw", "w")...)
	case hasOwn:
	case l.strangeUnits != none:
		strange := l.columns[l.strangeUnits]
		return doubt.Ask(fmt.Sprintf("the column %q has no known unit", strange.name),
			doubt.With("unit", "kwh"), doubt.With("unit", "wh"), doubt.With("meter-column", strange.ref()))
	case len(above) > 1:
		return askUnit("the lines above the header name several units for the column %q", l.names[v.index])
	case l.typed == none && v.unitAt == none && l.isBarePower(*v) && !l.isUnitOfPower(above) && !l.columns[v.index].hasConfirmedUnit():
		return l.askPower(l.columns[v.index])
	case len(above) == 1:
		v.unit, v.assumed = above[0], true
	default:
		v.unit, v.assumed = unit{}, true
	}
	return nil
}

// isUnitOfPower reports whether the unit above the header holds for a column of power. That of a heading such as
// "Energy report (kWh)" may be for other columns.
func (l *layout) isUnitOfPower(above []unit) bool {
	return len(above) == 1 && (above[0].kind == powerUnit || l.hasUnitLabel)
}

var (
	// unitPlace matches a short text at the end of a title, in brackets or after a comma.
	unitPlace = lazyregexp.New(`[(\[,] ?([^()\[\],]{1,16})[)\]]?$`)
	// unitLike matches a product, a text in another script, and a symbol that ends like Ah, kcal or TJ.
	unitLike = lazyregexp.New(`[·⋅*]|[^\p{Latin}\p{Common}]|^[a-z]{0,3}(wh|ah|j|cal)$`)
	// powerLike matches a word such as kWatts, kWp, hWh or MJ.
	powerLike = lazyregexp.New(`\b[kKM]W\pL|\b[a-z]{1,2}Wh\b|\b(?i:kilo|mega)|(\b|_)((?i:[km]watt)|[kMG]J$)`)
	// scaled matches a factor, alone or beside a unit: x10, 0.1 kWh, Wh/10.
	scaled = lazyregexp.New(`^[x×*] ?[0-9]|^(0[.,]0*1|10+) ?[km]?wh?$|wh? ?[x×*/] ?(0[.,]0*1|10+)$`)
)

// hasUnknownUnit reports whether a title may state a unit that is not understood. Any unknown word in the usual place
// may, unless the unit is settled elsewhere or such words tell the columns apart.
func (l *layout) hasUnknownUnit(v valueColumn, isSettled bool) bool {
	title := l.names[v.index]
	place := placeOfUnit(title)
	switch {
	case scaled.MatchString(place):
		return true
	case v.hasOwnUnit || l.columns[v.index].affix != "":
		return false
	case powerLike.MatchString(title):
		return true
	case place == "" || hasDigit(place):
		return false
	case unitLike.MatchString(place):
		return true
	case isSettled, l.columns[v.index].isConfirmedEnergy():
		return false
	case !newLabel(place).isForeign() || !strings.ContainsAny(title, ")]"):
		return false
	}
	return !slices.ContainsFunc(l.columns, func(other *column) bool {
		own := placeOfUnit(other.name)
		return own != "" && own != place && other.mayHaveEnergy() && headerUnit(other.name).kind == noUnit
	})
}

func placeOfUnit(title string) string {
	if found := unitPlace.FindStringSubmatch(strings.TrimSpace(cell.Fold(title))); found != nil {
		return found[1]
	}
	return ""
}

// unitColumn returns the column with the units of a column's values, or none. It is the next one behind the values, or
// before them if the file begins that way. A column with units of other things alone must be just beside values
// whose title has a unit.
func (l *layout) unitColumn(values int, hasOwn bool) int {
	if len(l.units) == 0 {
		return none
	}
	at, _ := slices.BinarySearch(l.units, values)
	if first := l.units[0]; first == 0 || !l.columns[first-1].hasNumbers() || l.isUsed(first-1) {
		at--
	}
	found := l.units[min(max(at, 0), len(l.units)-1)]
	for text := range l.columns[found].values {
		if u := unitOf(text); u.kind != otherUnit || found == values+1 || !hasOwn && u.reason != money {
			return found
		}
	}
	return none
}

// otherUnit returns a unit in the cells of a column or beside them, if none there is that of its title.
func (l *layout) otherUnit(v valueColumn) (found string) {
	texts := []string{l.columns[v.index].affix}
	if v.unitAt != none {
		texts = slices.AppendSeq(texts, maps.Keys(l.columns[v.unitAt].values))
	}
	for _, text := range texts {
		switch u := unitOf(text); {
		case u == v.unit:
			return ""
		case u.kind != noUnit && (u.kind != otherUnit || text == texts[0]):
			found = max(found, text)
		}
	}
	return found
}

func askUnit(problem, column string) error {
	return doubt.Ask(fmt.Sprintf(problem, column), oneOf("unit", "kw", "w", "kwh")...)
}

// unitAnswer returns the answer for the unit that a text names.
func unitAnswer(text string) doubt.Answer {
	if u := unitOf(text); u.name != "" {
		return doubt.With("unit", string(u.name))
	}
	return doubt.Like("another one")
}

// isPower reports whether a name has a word for power. A name such as "Power usage" may mean power or energy.
func (l label) isPower() bool {
	return slices.ContainsFunc(l.words, func(word string) bool { return topicPower.has(strings.TrimRight(word, "0123456789")) })
}

// isBarePower reports whether a column has a word for power in its title, and no unit of its own.
func (l *layout) isBarePower(v valueColumn) bool {
	return !v.hasOwnUnit && l.columns[v.index].label.isPower()
}

// askPower asks for the unit of a column of power. Beside other columns, it may repeat their energy.
func (l *layout) askPower(c *column) error {
	answers := oneOf("unit", "kw", "w", "kwh")
	if len(l.values) > 1 {
		answers = append(answers, doubt.With("ignore-column", c.ref()))
	}
	return doubt.Ask(fmt.Sprintf("the column %q has power, but no unit", c.name), answers...)
}

// unitAbove returns the units that the lines above the header name: after a label as in
// "UOM: kWh", in a small table with the column "Unit", or else in a title such as "Load in kW".
func unitAbove(before []record) (titles []unit, hasLabel bool) {
	for row, r := range before {
		for i, text := range r.cells {
			name, value, joined := strings.Cut(text, ":")
			beside, below := cellAt(r.cells, i+1), ""
			if row+1 < len(before) && !joined {
				below = cellAt(before[row+1].cells, i)
			}
			if newLabel(name).is(topicUnit) {
				for _, text := range []string{value, beside, below} {
					if u := unitOf(text); u.kind == energyUnit || u.kind == powerUnit {
						return []unit{u}, true
					}
				}
			}
			if u := statedUnit(text); u.kind != noUnit && kindOf(beside) != numberCell && kindOf(below) != numberCell && !slices.Contains(titles, u) {
				titles = append(titles, u)
			}
		}
	}
	return titles, false
}

var (
	// codes matches dates, years and the numbers of registers, such as 1-1:1.29.0.
	codes = lazyregexp.New(`[0-9]+([.:/*-][0-9]+){2,}|\b(19|20)[0-9]{2}\b`)
	// amounts matches 5 kW, and the week KW 37.
	amounts = lazyregexp.New(`[0-9] ?[kmg]?wh?\b|\bkw ?[0-9]`)
)

// statedUnit returns the unit that a text gives to values elsewhere, as in "Active Import (kW)". An
// amount has the unit for itself alone.
func statedUnit(text string) unit {
	text = strings.TrimSpace(codes.ReplaceAllString(cell.Fold(text), " "))
	if text == "" || text[len(text)-1] >= '0' && text[len(text)-1] <= '9' || amounts.MatchString(text) {
		return unit{}
	}
	if u := headerUnit(text); u.kind == energyUnit || u.kind == powerUnit || u.reason == reactive {
		return u
	}
	return unit{}
}

// namesUnits reports whether texts of a column name units among other words, as those of a type
// can.
func (c *column) namesUnits() bool {
	for text := range c.values {
		if c.texts > 0 && statedUnit(text).kind != noUnit {
			return !c.hasMoments()
		}
	}
	return false
}

// unitOf returns the unit of one value: the one beside the number, in the row, or of the column.
func (c *collector) unitOf(r record, v valueColumn, text string) (unit, error) {
	if v.unitAt != none {
		if text := cellAt(r.cells, v.unitAt); strings.TrimSpace(text) != "" {
			u := unitOf(text)
			if u.kind == noUnit {
				return u, fmt.Errorf("unknown unit %.20q", text)
			}
			return u, nil
		}
	}
	if c.layout.columns[v.index].affix == "?" {
		if n, ok := splitNumeral(text); ok && affixOf(n) != "" {
			if u := unitOf(affixOf(n)); u.kind != otherUnit {
				return u, nil
			}
			return unit{}, fmt.Errorf("value %.40q: its unit is not one of energy", text)
		}
	}
	if v.assumed && c.layout.typed != none {
		if u := c.typeUnits.get(cellAt(r.cells, c.layout.typed), statedUnit); u.kind != noUnit {
			return u, nil
		}
	}
	return v.unit, nil
}
