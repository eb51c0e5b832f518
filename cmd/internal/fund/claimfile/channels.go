package claimfile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// A channel is one series of a meter, such as its export or a tariff. The importer names it METER-export or METER/E1.
type channel struct {
	intervals.Series
	meter Meter
	name  string
}

// channelsOf returns the channels that count, for each registered meter of a file.
func (e *export) channelsOf(file intervals.File) ([][]channel, error) {
	byMeter := map[string][]channel{}
	for _, s := range file.Series {
		name, suffix := e.splitName(s.Name, file.Summary)
		if !e.names.selects(name) {
			continue
		}
		m, known := e.names.find(name)
		if !known {
			e.addUnknown(Unknown{Name: s.Name, InExport: true})
			continue
		}
		c := channel{s, m, intervals.QualityWord(cmp.Or(suffix, string(s.Direction), "main"))}
		byMeter[m.Meter.Meter] = append(byMeter[m.Meter.Meter], c)
	}
	var meters [][]channel
	for _, id := range slices.Sorted(maps.Keys(byMeter)) {
		meters = append(meters, byMeter[id])
	}
	return e.chooseChannels(meters)
}

// splitName returns the name of a series as that of a registered meter and a channel. Only the suffixes that the importer
// adds are cut off: m-1-2 is another meter than m-1.
func (e *export) splitName(name string, s intervals.Summary) (meter, suffix string) {
	if e.names.isMeter(name) {
		return name, ""
	}
	hasColumns := s.Layout == intervals.Long && len(s.ValueColumns) > 1
	for at := len(name) - 1; at > 0; at-- {
		if name[at] != '-' && name[at] != '/' {
			continue
		}
		meter, suffix = name[:at], name[at+1:]
		isFlow := suffix == string(intervals.Export) || suffix == string(intervals.Import)
		isColumn := hasColumns && slices.ContainsFunc(s.ValueColumns, func(title string) bool { return isSuffixOf(suffix, title) })
		isType := name[at] == '/' && (s.Format != string(meterdata.CSV) || hasTypes(s))
		if (isFlow || isColumn || isType) && e.names.isMeter(meter) {
			return meter, suffix
		}
	}
	return name, ""
}

func isSuffixOf(suffix, title string) bool {
	words := wordsOf(suffix)
	return len(words) > 0 && strings.Trim(suffix, "0123456789") != "" && wordList(wordsOf(title)).covers(words)
}

// hasTypes reports whether each series has a name such as METER/peak.
func hasTypes(s intervals.Summary) bool {
	return !slices.ContainsFunc(s.Meters, func(m intervals.MeterSummary) bool {
		at := strings.LastIndex(m.Name, "/")
		return at < 0 || strings.Trim(m.Name[at+1:], "0123456789") == ""
	})
}

// chooseChannels keeps the channels that --channel names. Without that flag, each meter must have energy in only one.
func (e *export) chooseChannels(meters [][]channel) ([][]channel, error) {
	given := e.Options.Claim.Channels
	left := map[string]int{}
	for i, channels := range meters {
		if len(given) == 0 {
			meters[i] = withEnergy(channels)
			if len(meters[i]) > 1 {
				return nil, askChannel(meters[i])
			}
			continue
		}
		meters[i] = slices.DeleteFunc(channels, func(c channel) bool {
			isGiven := slices.ContainsFunc(given, func(name string) bool { return intervals.QualityWord(name) == c.name })
			if !isGiven {
				left[c.name]++
			}
			return !isGiven
		})
	}
	meters = slices.DeleteFunc(meters, func(channels []channel) bool { return len(channels) == 0 })
	switch {
	case len(left) > 0 && len(meters) == 0:
		return nil, fmt.Errorf("--channel names no channel of the file: it has %s", byWord(left))
	case len(left) > 0:
		e.note("Skipped, as you chose: the channels %s.", byWord(left))
	}
	return meters, nil
}

// withEnergy returns the channels that are not all zero, or else the first one.
func withEnergy(channels []channel) []channel {
	if len(channels) == 1 {
		return channels
	}
	used := slices.DeleteFunc(slices.Clone(channels), func(c channel) bool { return c.KWh().Sign() == 0 })
	if len(used) == 0 {
		return channels[:1]
	}
	return used
}

// askChannel offers each channel, and the sum of those with one direction.
func askChannel(channels []channel) error {
	var answers []doubt.Answer
	sums := map[intervals.Direction]doubt.Answer{}
	for _, c := range channels {
		answers = append(answers, doubt.With("channel", c.name))
		sums[c.Direction] = sums[c.Direction].And("channel", c.name)
	}
	for _, direction := range slices.Sorted(maps.Keys(sums)) {
		if len(sums[direction].Flags) > 1 {
			answers = append(answers, sums[direction].Means("their sum"))
		}
	}
	return doubt.Ask(fmt.Sprintf("meter %s has %d channels with energy, and the agreement may pay only one", channels[0].meter.Meter.Meter, len(channels)), answers...)
}
