package words

import "fmt"

// Silence states how many of a market's oracles may be silent, as fsm.SilentOracles computes it.
func Silence(silent, all int) string {
	switch {
	case all == 0:
		return "no oracle has a vote, so readings are refused (tallyvault oracle weight)"
	case silent == 0:
		return fmt.Sprintf("0 of %d oracles may be silent: a single one that is away can stop all settlements", all)
	}
	return fmt.Sprintf("%d of %d oracles may be silent, whichever they are", silent, all)
}
