package rights

// Audience states who may call a route. The zero value is the strictest one.
type Audience int

const (
	// FullReaders are admins and auditors, who read everything.
	FullReaders Audience = iota
	// Voters are those and the members of the treasury's houses.
	Voters
	// KeyHolders are all keys that may read. The handler returns only what the [Reader]
	// may read.
	KeyHolders
	// PublicParts is like KeyHolders, but some parts need no token. A request without a
	// token has a Reader without rights.
	PublicParts
	// Everybody needs no token, because the route shows no records of anybody.
	Everybody
)

// Access is the audience of a route, with a description for the API's documents.
type Access struct {
	Audience
	Readers string // who may read what
}

// Described returns the access of a route with a description of its own.
func (a Audience) Described(readers string) Access { return Access{a, readers} }

// The kinds of access that several routes share.
var (
	Restricted   = FullReaders.Described("Admins and auditors.")
	OfVotes      = Voters.Described("Admins and auditors, and the members of the treasury's houses.")
	OfMeters     = KeyHolders.Described("Providers and payers read what concerns their own meters, oracles the markets in which they have weight, admins and auditors everything.")
	OfMoney      = KeyHolders.Described("Providers and payers read their own, admins and auditors everything.")
	OfAgreements = KeyHolders.Described("The two parties, an oracle of all its markets, admins and auditors.")
	AnyKey       = KeyHolders.Described("Every registered key.")
	OfReceipts   = PublicParts.Described("Cuts and changes of the committee are public. " + OfMeters.Readers + " A command can be read by its signer. A leaf that the caller may not read is reported as not found.")
	Public       = Everybody.Described("")
)
