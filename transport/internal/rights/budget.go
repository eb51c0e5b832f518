package rights

// Budget charges the address of one request for the work of a read, even where records are public.
type Budget interface {
	// ChargeRows charges for a read that will examine more rows than it returns. Call it before the work.
	ChargeRows(rows int) error
	// OweRows is for reads that learn only at the end how many rows they examine. If the budget does
	// not suffice, the next requests of the address are refused.
	OweRows(rows int)
	// OweParsed is like OweRows, for bytes of commands that a read has parsed.
	OweParsed(bytes int)
}
