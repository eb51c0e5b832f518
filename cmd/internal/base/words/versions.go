package words

// protocolVersions describes each protocol version after the first: the main things that it adds, and the risks of a
// committee that lacks it.
var protocolVersions = map[uint32]struct {
	adds  string
	risks []string
}{
	2: {"agreements, registered accounts, budgets and the delay", []string{
		"A stolen key of a provider or payer can withdraw to any bank account.",
		"No agreement or budget can cap payments.",
		"No admin can veto a change of the treasury's rules.",
		"The treasury can spend money that it owes.",
		"A recovery does not extend open dispute windows.",
	}},
	3: {"the correction of a paid claim", []string{
		"A paid claim cannot be corrected.",
	}},
	4: {"whole bank statements, price series, and a record of who takes a transfer to the bank", []string{
		"Two admins can each take the same transfer to the bank.",
		"A transfer that was paid manually can be paid again.",
	}},
}

// AddedBy names the main things that a protocol version adds, or returns "" if this program does not know them.
func AddedBy(rules uint32) string { return protocolVersions[rules].adds }

// RisksWithout returns a sentence for each safeguard that a committee lacks until it activates a protocol version.
func RisksWithout(rules uint32) []string { return protocolVersions[rules].risks }
