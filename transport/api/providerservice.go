package api

// A ProviderService shows how a provider delivered.
type ProviderService struct {
	Provider        string  `json:"provider"`
	DisplayName     string  `json:"display_name,omitempty"`
	Expected        Uint64  `json:"expected" doc:"intervals of the last day whose reading has come, or is a whole interval late; 0 for a suspended provider, and for monthly claims"`
	Delivered       Uint64  `json:"delivered" doc:"the part of them that accepted readings cover, each the interval before its measurement; oracles may still reject them"`
	AvailabilityPpm *uint32 `json:"availability_ppm,omitempty" doc:"delivered as a share of expected, in parts per million; absent if nothing was expected"`
	LatencyMs       *int64  `json:"latency_ms,omitempty" doc:"median time from the signing of readings to their acceptance by the committee, to 1/64; absent if nothing was accepted"`
	Meters          Uint64  `json:"meters,omitempty" doc:"meters from which readings are expected"`
	LateMeters      Uint64  `json:"late_meters,omitempty" doc:"those whose newest reading came more than an interval after its measurement"`
}

// ProviderServices has the service of the providers in the last whole epochs, which are at least a day.
type ProviderServices struct {
	Page
	From      int64             `json:"from" doc:"beginning of the first epoch, unix ms"`
	Until     int64             `json:"until" doc:"beginning of the current epoch, unix ms"`
	Providers []ProviderService `json:"providers" doc:"those that the reader may see, by name"`
}
