package api

// A GovernorSample has the figures of an epoch.
type GovernorSample struct {
	Epoch           Uint64  `json:"epoch"`
	UtilizationPpm  Uint64  `json:"utilization_ppm" doc:"settled units, as a share of the most that their meters could register, in parts per million"`
	MarginPpm       string  `json:"margin_ppm" doc:"part of the price that the providers kept after fees, refunds and fines, in parts per million; can be below 0"`
	Transactions    Uint64  `json:"transactions" doc:"settled intervals of meters, however many settlements cover them"`
	Volume          string  `json:"volume" doc:"their price, minor units; a rehearsal counts as if its money moved"`
	Inflow          string  `json:"inflow" doc:"the treasury's fees in it, minor units"`
	PriceMillionths string  `json:"price_millionths,omitempty" doc:"mean price of a unit over all intervals, in millionths of a minor unit; absent without a settlement, and for several markets"`
	AcceptedPpm     *uint32 `json:"accepted_ppm,omitempty" doc:"share of the decided readings that were credited, in parts per million; absent without one"`
}

// A GovernorChange is a figure that changed by more than the tolerance.
type GovernorChange struct {
	Figure string `json:"figure" enum:"utilization,margin,transactions,volume,inflow,price,accepted" doc:"only price (in millionths of a minor unit), margin and accepted (in parts per million) are compared"`
	Before string `json:"before" doc:"in the window before, in the unit of the figure"`
	Now    string `json:"now" doc:"in the newest window"`
	Ppm    int64  `json:"ppm" doc:"relative change in parts per million; at most 10^9, which also stands for a change from 0"`
}

// A GovernorJudgement is the result for an epoch.
type GovernorJudgement struct {
	GovernorSample
	State   string           `json:"state" enum:"unknown,steady,unsteady" doc:"unknown: there are no two windows to compare"`
	Streak  Uint64           `json:"streak" doc:"epochs in a row that had changes, or had none, as this one"`
	Changes []GovernorChange `json:"changes" doc:"figures that changed by more than the tolerance"`
}

// GovernorSeries has the judgements of a market, or of the sums of all markets.
type GovernorSeries struct {
	State      string              `json:"state" enum:"unknown,steady,unsteady" doc:"after the newest whole epoch"`
	Advice     string              `json:"advice" doc:"the reason, and what to do next"`
	Command    string              `json:"command,omitempty" doc:"the command for the next step"`
	Judgements []GovernorJudgement `json:"judgements" doc:"the newest first"`
	Monthly    bool                `json:"monthly,omitempty" doc:"its readings come in claims, so the only judgement compares the two newest months whose claims are decided"`
}

// A GovernorMarket has the judgements of a market.
type GovernorMarket struct {
	Market string `json:"market"`
	Stage  string `json:"stage" enum:"rehearsal,live" doc:"set by the admins; the governor only advises"`
	GovernorSeries
}

// Governor has the judgements whether the figures of markets are steady.
type Governor struct {
	Facts
	Epoch        Uint64           `json:"epoch" doc:"the current epoch, which is not judged yet"`
	WindowMs     int64            `json:"window_ms" doc:"what was measured in this time is compared with the same time before"`
	LagMs        int64            `json:"lag_ms" doc:"time from the end of the window to the end of the epoch, in which measurements are settled"`
	TolerancePpm Uint64           `json:"tolerance_ppm" doc:"change that is still steady, in parts per million"`
	EnterEpochs  Uint64           `json:"enter_epochs" doc:"epochs in a row without a change after which a market is steady"`
	ExitEpochs   Uint64           `json:"exit_epochs" doc:"epochs in a row with a change after which it no longer is"`
	Economy      *GovernorSeries  `json:"economy,omitempty" doc:"sums of all markets; only for those who may read everything"`
	Markets      []GovernorMarket `json:"markets" doc:"those that the reader may see"`
}
