package agent

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

// Limits of a policy.
const (
	maxRules       = 10_000
	maxRun         = 10_000 // readings of a run
	leastSteps     = 3
	maxSteps       = 4_096
	shortestRun    = 2
	shortestRepeat = 3
	longestWait    = 24 * time.Hour
	mostBytes      = 256 << 20
)

// Validate checks a policy that did not come from a file.
func (p Policy) Validate() error { return joinErrors(p.check()) }

// validation collects the errors in a policy.
type validation struct{ errors []*PolicyError }

func (in *validation) add(pointer jsontext.Pointer, format string, args ...any) {
	in.errors = append(in.errors, &PolicyError{pointer: pointer, Member: memberOf(pointer), Reason: fmt.Sprintf(format, args...)})
}

// require adds an error unless the condition holds.
func (in *validation) require(ok bool, pointer jsontext.Pointer, format string, args ...any) {
	if !ok {
		in.add(pointer, format, args...)
	}
}

func (p Policy) check() []*PolicyError {
	var in validation
	in.require(slices.Contains([]Vote{Abstain, Accept, Reject}, p.Default), "/default", "expected abstain, accept or reject, found %q", p.Default)
	in.require(len(p.Rules) > 0, "/rules", "add at least one rule; without rules the agent attests nothing")
	in.require(len(p.Rules) <= maxRules, "/rules", "%d rules exceed the limit of %d", len(p.Rules), maxRules)
	in.require(len(p.Markets()) <= maxMarkets, "/rules", "%d markets exceed the limit of %d", len(p.Markets()), maxMarkets)
	for name, source := range p.References {
		source.inspect(&in, jsontext.Pointer("/references").AppendToken(name))
	}
	for i, r := range p.Rules[:min(len(p.Rules), maxRules)] {
		at := jsontext.Pointer("/rules").AppendToken(strconv.Itoa(i))
		r.inspect(&in, at)
		if ref := r.Reference; ref != nil {
			_, known := p.References[ref.Series]
			in.require(known, at+"/reference/series", "the policy does not define reference %q", ref.Series)
			ref.inspect(&in, at+"/reference")
		}
	}
	slices.SortStableFunc(in.errors, func(a, b *PolicyError) int { return strings.Compare(a.Member, b.Member) })
	return in.errors
}

func (r Rule) inspect(in *validation, at jsontext.Pointer) {
	in.require(oracle.ValidID(r.Market), at+"/market", "%q is not the id of a market", r.Market)
	_, err := path.Match(r.Meter, "")
	in.require(err == nil && r.Meter != "" && !strings.Contains(r.Meter, "/"), at+"/meter", "%q is not a valid pattern", r.Meter)
	if r.MinRegister != nil && r.MaxRegister != nil {
		in.require(*r.MinRegister <= *r.MaxRegister, at+"/min_register", "%d is above max_register %d", *r.MinRegister, *r.MaxRegister)
	}
	in.require(r.MaxStaleness >= 0, at+"/max_staleness", "a duration must not be negative")
	in.require(r.Exclude == "" || slices.Contains(Findings(), r.Exclude), at+"/exclude", "expected one of %s, found %q", strings.Join(Findings(), ", "), r.Exclude)
	if s := r.Site; s != nil {
		in.require(s.Latitude >= -90 && s.Latitude <= 90, at+"/site/latitude", "expected -90 to 90 degrees, found %v", s.Latitude)
		in.require(s.Longitude >= -180 && s.Longitude <= 180, at+"/site/longitude", "expected -180 to 180 degrees, found %v", s.Longitude)
	}
	if r.Night != nil {
		r.Night.hours().inspect(in, at+"/night")
	}
	if d := r.Dark; d != nil {
		in.require(r.Site != nil, at+"/dark", "the sun's elevation depends on the place; add site")
		in.require(d.SunBelow >= -90 && d.SunBelow <= 90, at+"/dark/sun_below", "expected -90 to 90 degrees, found %v", d.SunBelow)
	}
	r.inspectRuns(in, at)
}

func (h Hours) inspect(in *validation, at jsontext.Pointer) {
	in.require(h.From != h.To, at+"/to", "from and to must differ")
}

func (r Rule) inspectRuns(in *validation, at jsontext.Pointer) {
	if s := r.StaleRun; s != nil {
		in.require(s.Readings >= shortestRun && s.Readings <= maxRun, at+"/stale_run/readings", "expected %d to %d, found %d", shortestRun, maxRun, s.Readings)
		in.require(s.Between == nil || s.SunAbove == nil, at+"/stale_run/sun_above", "use either between or sun_above, not both")
		if s.Between != nil {
			s.Between.inspect(in, at+"/stale_run/between")
		}
		if s.SunAbove != nil {
			in.require(r.Site != nil, at+"/stale_run/sun_above", "the sun's elevation depends on the place; add site")
			in.require(*s.SunAbove >= -90 && *s.SunAbove <= 90, at+"/stale_run/sun_above", "expected -90 to 90 degrees, found %v", *s.SunAbove)
		}
		in.checkVote(s.Vote, at+"/stale_run/vote")
	}
	if d := r.RepeatedDeltas; d != nil {
		in.require(d.Readings >= shortestRepeat && d.Readings <= maxRun, at+"/repeated_deltas/readings", "expected %d to %d, found %d", shortestRepeat, maxRun, d.Readings)
		in.require(!d.Hold || cmp.Or(d.Vote, Reject) == Reject, at+"/repeated_deltas/hold", "hold works only with the vote reject")
		in.checkVote(d.Vote, at+"/repeated_deltas/vote")
	}
	if o := r.Outlier; o != nil {
		in.require(o.Steps >= leastSteps && o.Steps <= maxSteps, at+"/outlier/steps", "expected %d to %d, found %d", leastSteps, maxSteps, o.Steps)
		in.require(o.AtLeast == 0 || o.AtLeast >= leastSteps && o.AtLeast <= o.Steps, at+"/outlier/at_least", "expected %d to %d (steps), found %d", leastSteps, o.Steps, o.AtLeast)
		in.require(o.Deviations > 0, at+"/outlier/deviations", "expected more than 0, found %v", o.Deviations)
		in.checkVote(o.Vote, at+"/outlier/vote")
	}
}

func (in *validation) checkVote(v Vote, at jsontext.Pointer) {
	in.require(v == "" || v == Reject || v == Abstain, at, "expected reject or abstain, found %q", v)
}

func (s Source) inspect(in *validation, at jsontext.Pointer) {
	given := 0
	for _, from := range []string{s.File, s.URL, s.Meters} {
		given += min(len(from), 1)
	}
	in.require(given == 1, at, "set either file, url or meters")
	_, err := path.Match(s.Meters, "")
	in.require(err == nil, at+"/meters", "%q is not a valid pattern", s.Meters)
	if s.URL != "" {
		in.require(safeURL(s.URL), at+"/url", "%q is not allowed; use an https URL, or an http URL of this machine, without a password", s.URL)
	}
	in.require(slices.Contains([]string{"", formatCSV, formatJSON}, s.Format), at+"/format", "expected csv or json, found %q", s.Format)
	if s.Unit != "" {
		in.require(s.Meters == "", at+"/unit", "meters of the market have their registered units; remove unit")
		in.require(unit.InAnHour(s.Unit) == s.Unit, at+"/unit", "%.64q is a rate; a reference has registers, in a unit like Wh or kWh", s.Unit)
		in.require(!unit.IsNumber(s.Unit), at+"/unit", "%.64q has a number; state a unit like Wh or kWh, and a factor as scale_ppm of the rule", s.Unit)
	}
	for name, d := range map[string]Duration{"timeout": s.Timeout, "refresh": s.Refresh, "max_age": s.MaxAge} {
		in.require(d >= 0, at.AppendToken(name), "a duration must not be negative")
	}
	in.require(s.Refresh == 0 || time.Duration(s.Refresh) >= time.Second, at+"/refresh", "expected at least 1s")
	in.require(s.MaxBytes >= 0 && s.MaxBytes <= mostBytes, at+"/max_bytes", "expected 1 to %d, found %d", mostBytes, s.MaxBytes)
}

func (r Reference) inspect(in *validation, at jsontext.Pointer) {
	in.require(r.Over >= 0, at+"/over", "a duration must not be negative")
	in.require(r.MaxGap >= 0, at+"/max_gap", "a duration must not be negative")
	in.require(r.Wait >= 0 && time.Duration(r.Wait) <= longestWait, at+"/wait", "expected 0s to %s", longestWait)
	in.require(slices.Contains([]Vote{"", Abstain, Accept, Reject}, r.Missing), at+"/missing", "expected abstain, accept or reject, found %q", r.Missing)
}

// safeURL reports whether the answer from a URL is protected against forgery.
func safeURL(raw string) bool {
	u, err := url.Parse(raw)
	if err != nil || u.Host == "" || u.User != nil {
		return false
	}
	address := net.ParseIP(u.Hostname())
	local := u.Hostname() == "localhost" || address != nil && address.IsLoopback()
	return u.Scheme == "https" || u.Scheme == "http" && local
}
