package api

// ClosedReading is a reading with what became of it.
type ClosedReading struct {
	Reading
	Paid *ReadingMoney `json:"paid,omitempty" doc:"the settlement that covers it; absent if it earned nothing"`
	From *Base         `json:"from,omitempty" doc:"the meter's base before the first reading of a settlement; only with details"`
}

// ReadingMoney is the money of a settlement. It can cover many readings, which are paid together.
type ReadingMoney struct {
	Settlement Uint64 `json:"settlement" doc:"its number in the market"`
	Status     string `json:"status" doc:"held until the dispute window ends; receivable: the payer lacks money; rehearsal: no money moves; released: the provider has it" enum:"held,receivable,rehearsal,released"`
	Readings   Uint64 `json:"readings" doc:"how many readings it covers"`
	Units      string `json:"units" doc:"in the unit of the market" example:"24.8"`
	Gross      string `json:"gross" doc:"price with the fee, minor units"`
	Net        string `json:"net" doc:"for the provider, minor units"`
	Cut        *Cut   `json:"cut,omitempty" doc:"the units that an agreement took out of it"`

	FromRegister *Uint64  `json:"from_register,omitempty" doc:"the register from which it counts"`
	Excluded     Uint64   `json:"excluded,omitempty" doc:"register units that the oracles excluded from it"`
	Revised      *Revised `json:"revised,omitempty" doc:"what disputes have changed since"`
}

// Revised has the revisions of a settlement. A list in [ReadingMoney] itself would end its comparability.
type Revised struct {
	Revisions []Revision `json:"revisions" doc:"the oldest first"`
}

// Revisions returns what disputes have changed since the settlement, the oldest first.
func (m ReadingMoney) Revisions() []Revision {
	if m.Revised == nil {
		return nil
	}
	return m.Revised.Revisions
}

// Revision is what an upheld dispute or a correction has added to a settlement, or taken out of it.
type Revision struct {
	Dispute  Uint64 `json:"dispute" doc:"its number in the market"`
	Restored bool   `json:"restored,omitempty" doc:"excluded units count after all; otherwise units were refunded"`
	Units    string `json:"units" doc:"in the unit of the market" example:"24.8"`
	Gross    string `json:"gross" doc:"their price with the fee, minor units"`
	Net      string `json:"net" doc:"the provider's part of it, minor units"`
}

// MeterReadings is a page of the closed readings of a meter.
type MeterReadings struct {
	Page
	Meter    string          `json:"meter"`
	Market   string          `json:"market"`
	Unit     string          `json:"unit" example:"kWh"`
	Decimals uint8           `json:"decimals" doc:"a register unit is 10^-decimals of the unit"`
	Readings []ClosedReading `json:"readings" doc:"the newest first; cause says why one earned nothing"`
}
