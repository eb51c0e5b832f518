//go:build system

package compat

import (
	"fmt"
	"math"
	"strings"
	"time"
	_ "time/tzdata" // the week has a change of daylight saving time, whatever zones the machine knows

	"github.com/tallyvault/tallyvault/internal/unit"
)

// This file has the made-up week of TestWeekOfPrices, and a calculator that shares no code with the rules.

const (
	quarterHour = 15 * time.Minute
	weekDays    = 7
	capacityWh  = 10_000 // in an hour
	flatPrice   = 6_000  // cents for a MWh
)

// The days on which something happens. The clocks go back on longDay.
const (
	wrongFileDay = iota + 1
	frozenDay
	longDay
	lateDay
	exchangeDay
	disputeDay
)

// priceWeek lies around the last Sunday of last year's October.
type priceWeek struct{ first time.Time }

func newPriceWeek() priceWeek {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		panic(err)
	}
	last := time.Date(time.Now().Year()-1, time.October, 31, 0, 0, 0, 0, berlin)
	return priceWeek{last.AddDate(0, 0, -int(last.Weekday())-longDay)}
}

// at returns an hour of the clock on a day.
func (w priceWeek) at(day, hour int) time.Time {
	return time.Date(w.first.Year(), w.first.Month(), w.first.Day()+day, hour, 0, 0, 0, w.first.Location())
}

// quarters returns the starts of the quarter hours between two times.
func quarters(from, until time.Time) (starts []time.Time) {
	for at := from; at.Before(until); at = at.Add(quarterHour) {
		starts = append(starts, at)
	}
	return starts
}

// trueWh returns the energy of a roof in a quarter hour.
func trueWh(start time.Time) uint64 {
	fromNoon := float64(start.Hour()) + float64(start.Minute())/60 - 12.5
	return uint64(max(0, 1_500*(1-fromNoon*fromNoon/30))) * uint64(60+start.Unix()/900*7%40) / 100
}

// exchangePrice returns the cents for a MWh in a quarter hour. It is negative at some noons, and high in the evening.
func exchangePrice(start time.Time) int64 {
	price := 9_000 + start.Unix()/900*613%3_000 - 8*int64(trueWh(start))
	if start.Hour() >= 17 && start.Hour() < 21 {
		price += 15_000
	}
	return price
}

// priceFile returns the file of an oracle, with times in a zone. The prices of a wrong one are an hour late.
func priceFile(starts []time.Time, zone *time.Location, wrong bool) string {
	text := "start,end,price\n"
	for _, start := range starts {
		price := exchangePrice(start)
		if wrong {
			price = exchangePrice(start.Add(-time.Hour))
		}
		text += fmt.Sprintf("%s,%s,%.2f\n", start.In(zone).Format(time.RFC3339), start.Add(quarterHour).In(zone).Format(time.RFC3339), float64(price)/100)
	}
	return text
}

// reportedWh returns the energy that a provider's meter shows for a quarter hour.
func (w priceWeek) reportedWh(provider string, start time.Time) uint64 {
	frozen := quarters(w.at(frozenDay, 10), w.at(frozenDay, 13))
	switch {
	case provider == "mover" && start.Hour() >= 11 && start.Hour() < 14:
		return 0
	case provider == "mover" && start.Hour() >= 18 && start.Hour() < 21:
		return trueWh(start) + trueWh(start.Add(-7*time.Hour))
	case provider == "frost" && !start.Before(frozen[0]) && start.Before(w.at(frozenDay, 13)):
		return 0
	case provider == "frost" && start.Equal(w.at(frozenDay, 13)):
		sum := trueWh(start)
		for _, earlier := range frozen {
			sum += trueWh(earlier)
		}
		return sum
	}
	return trueWh(start)
}

// intervalFile returns the energy of some meters as a grid operator's file.
func intervalFile(starts []time.Time, providers ...string) string {
	var text strings.Builder
	text.WriteString("meter,start,kWh\n")
	for _, provider := range providers {
		for _, start := range starts {
			fmt.Fprintf(&text, "%s,%s,%s\n", meterOf(provider), start.Format(time.RFC3339), unit.Plain(trueWh(start), 3))
		}
	}
	return text.String()
}

func meterOf(provider string) string { return provider + "-roof" }

// calculator follows one meter that counts Wh, in a market with a fee of 1 %.
type calculator struct {
	price func(start time.Time) uint64 // of a tick
	tick  time.Duration

	base          time.Time
	register      uint64
	wh, value     uint64 // since the last settlement
	rest, feeRest uint64
	cents         uint64 // for the provider
	gaps          int
}

func weekCalculator(w priceWeek) *calculator {
	step := func(start time.Time) uint64 {
		if price := exchangePrice(start); price >= 0 {
			return uint64(max(price, 1))
		}
		return 0
	}
	return &calculator{price: step, tick: quarterHour, base: w.first}
}

func (c *calculator) read(at time.Time, register uint64) {
	grown, elapsed := register-c.register, at.Sub(c.base)
	if float64(grown) > 1.2*capacityWh*elapsed.Hours() {
		return // it is rejected, and a later reading has its energy
	}
	sum, lowest := uint64(0), uint64(math.MaxUint64)
	for start := c.base; start.Before(at); start = start.Add(c.tick) {
		sum, lowest = sum+c.price(start), min(lowest, c.price(start))
	}
	price := sum / uint64(elapsed/c.tick)
	if elapsed > 90*time.Minute {
		price = lowest
		c.gaps++
	}
	c.wh, c.value, c.base, c.register = c.wh+grown, c.value+grown*price, at, register
}

// settle ends a settlement, of which a dispute takes some Wh back.
func (c *calculator) settle(refundedWh uint64) {
	mean := c.value / max(c.wh, 1)
	kept := (c.rest + (c.wh-refundedWh)*mean) / 1_000_000
	c.cents += kept - (c.feeRest+kept)/100
	c.rest += c.wh * mean
	c.feeRest = (c.feeRest + c.rest/1_000_000) % 100
	c.rest, c.wh, c.value = c.rest%1_000_000, 0, 0
}
