package narrow

import "github.com/tallyvault/tallyvault/transport/api"

// Mark is a meter's register at a time (unix ms).
type Mark struct {
	Register   uint64 `json:"register"`
	MeasuredAt int64  `json:"measured_at"`
}

// MarkOf returns the mark of a meter. Units that wait for room below a ceiling have lowered its base, but not its register.
func MarkOf(m api.Meter) *Mark {
	switch {
	case m.Newest != nil:
		return &Mark{Register: uint64(m.Newest.Register), MeasuredAt: m.Newest.MeasuredAt}
	case m.Base != nil:
		return &Mark{Register: uint64(m.Base.Register + m.Waiting), MeasuredAt: m.Base.MeasuredAt}
	}
	return nil
}

// AtStart reports whether a meter has no register but the start that the admins stated.
func AtStart(m api.Meter) bool {
	return m.Fresh && m.Base != nil && m.Base.MeasuredAt == m.CountsFrom && m.Newest == nil
}
