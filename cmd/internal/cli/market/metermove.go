package market

import (
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func meterMoveCommand() *cli.Command {
	return &cli.Command{
		Name:      "move",
		ArgsUsage: "[METER...]",
		Usage:     "move meters to another market, provider or payer",
		Description: `A move takes two commands. The first retires the meter. When its readings are closed, the second
registers the successor, which starts at the last register and its time. So every unit is paid
once. In a market of another unit the register is converted, and counts the same steps.

   tallyvault meter move --meter roof-1 --to-payer town --successor roof-1b --key ann.key --genesis genesis.json --post
   tallyvault meter move --file meters.csv --to-market mwh --key ann.key --genesis genesis.json --post

With --post, run the same command again after the first approval. You can always run it again: it
resumes where it stopped. A file has the column "meter", and may have columns for the flags
successor, to market, to provider and to payer. A meter with units that wait for room below a
ceiling moves only with --drop-waiting. Afterwards the gateway must send under the successor's
ID.` + signing.ThresholdHelp,
		Flags: meterListFlags(
			&cli.StringFlag{Name: "to-market", Usage: "`ID` of the successor's market"},
			&cli.StringFlag{Name: "to-provider", Usage: "`NAME` of the successor's provider"},
			&cli.StringFlag{Name: "to-payer", Usage: "`NAME` of the successor's payer"},
			&cli.StringFlag{Name: "successor", Usage: "`ID` of the successor (default: the old one, a dot, and the new market or party, such as roof-1.mwh)"},
			&cli.StringFlag{Name: "decimals", Usage: "decimals of the successor (default: those for the same steps)"},
			untilFlag(" (default: now; for a meter that still sends, after the time to sign)"),
			&cli.BoolFlag{Name: "drop-waiting", Usage: "forfeit the units that wait for room below a ceiling; they are never paid"},
			&cli.BoolFlag{Name: "no-handover", Usage: "change a party without a reading near the end; the new one gets all units since the last reading"},
			&cli.DurationFlag{Name: "wait-for", Value: time.Minute, Usage: "how long to wait until the readings are closed"},
		),
		Before: shell.NeedsAnd(checkNamedMeters, "genesis"),
		Action: withoutTimeout(meterMove),
	}
}

func meterMove(c *cli.Context, node *client.Client) error {
	l, s, err := metersToEnd(c, node, moveTitles...)
	if err != nil {
		return err
	}
	moves, err := s.moves(c, node, l)
	if err != nil {
		return err
	}
	if moves = leaveOut(c, moves, ", moved already", func(m move) bool { return m.done }); len(moves) == 0 {
		return nil
	}
	if err := checkSuccessors(c, node, moves); err != nil {
		return err
	}
	if open := slices.DeleteFunc(slices.Clone(moves), func(m move) bool { return m.old.Until == m.until }); len(open) > 0 {
		shell.PrintMessage(c, "Step 1 of 2: the retirement.\n")
		if err := l.sendMoves(c, node, open, move.retirement); err != nil {
			return err
		}
	}
	if s.meters, err = awaitClosed(c, node, l, moves); err != nil || s.meters == nil {
		return err
	}
	if moves, err = s.moves(c, node, l); err != nil {
		return err
	}
	shell.PrintMessage(c, "Step 2 of 2: a successor gets every unit after the last credited reading. Gateways must then send under its id.\n")
	return l.sendMoves(c, node, slices.DeleteFunc(moves, func(m move) bool { return m.done }), move.succession)
}

// sendMoves signs and sends one step of the moves for which it is not posted yet.
func (l meterList) sendMoves(c *cli.Context, node *client.Client, moves []move, step func(move) []fsm.MeterChange) error {
	waiting := postedChanges(c, node)
	var rows []fsm.MeterChange
	for _, m := range leaveOut(c, moves, ", "+postedAlready, func(m move) bool { return waiting[m.old.Meter].Until != nil }) {
		rows = append(rows, step(m)...)
	}
	return l.sendChanges(c, rows)
}

// awaitClosed waits until the meters have ended and their readings are closed, and returns the meters of the list as they
// are then. It returns none if a retirement still needs signatures.
func awaitClosed(c *cli.Context, node *client.Client, l meterList, moves []move) (map[string]api.Meter, error) {
	for limit := node.Now().Add(c.Duration("wait-for")); ; {
		now := node.Now()
		meters, err := readMetersNamed(c, node, l.ids())
		if err != nil {
			return nil, err
		}
		var open error
		for _, m := range moves {
			switch old := meters[m.old.Meter]; {
			case old.Until != m.until:
				shell.PrintMessage(c, "The move is not finished. When the retirement has taken effect, run the same command again for step 2.\n")
				return nil, nil
			case old.Until > limit.UnixMilli():
				return nil, shell.WithAdvice(fmt.Errorf("meter %s accepts readings until %s", old.Meter, words.Time(old.Until)), "Run the same command again after that time, for step 2.")
			case old.Until > now.UnixMilli() || old.Pending > 0:
				open = fmt.Errorf("meter %s is retired, and still has %s", old.Meter, phrase.Count(uint64(old.Pending), "open reading"))
			}
		}
		if open == nil {
			return meters, nil
		}
		if now.After(limit) {
			return nil, shell.WithAdvice(open, "When the oracles have closed them, run the same command again for step 2.")
		}
		select {
		case <-c.Context.Done():
			return nil, c.Context.Err()
		case <-time.After(time.Second):
		}
	}
}

// checkSuccessors finds out before the retirement whether the parties exist. That command does not have the successors,
// so it warns here of flags and cells that would stop or change their payments.
func checkSuccessors(c *cli.Context, node *client.Client, moves []move) error {
	ctx, cancel := shell.TimeLimit(c.Context, c)
	defer cancel()
	keys, err := client.ReadAll(ctx, node, api.GetKeys, nil)
	if err != nil {
		return fmt.Errorf("requesting the providers and payers: %w", err)
	}
	agreed, err := review.AgreedMarkets(ctx, node)
	if err != nil {
		return fmt.Errorf("requesting the agreements: %w", err)
	}
	roles := map[string]string{}
	for _, k := range keys {
		roles[k.Principal] = k.Role
	}
	var warnings []string
	for _, m := range moves {
		payer, provider, market := *m.successor.Payer, *m.successor.Provider, *m.successor.Market
		for role, id := range map[string]string{genesis.RolePayer: payer, genesis.RoleProvider: provider} {
			if roles[id] != role {
				return shell.WithAdvice(fmt.Errorf("%s %q is not registered: check the spelling, or register it first", role, id), "Nothing was signed.")
			}
		}
		if m.old.Until == m.until { // the review of the second step has the rest
			continue
		}
		if agreed.Leaves(m.old, [3]string{payer, provider, market}) {
			warnings = append(warnings, review.NoAgreement(payer, provider, market))
		}
		if m.old.Until > m.until {
			warnings = append(warnings, fmt.Sprintf("the end at %s is not carried over: set it on the successor with tallyvault meter retire", words.Time(m.old.Until)))
		}
		if !slices.ContainsFunc(m.to.Oracles, func(o api.OracleWeight) bool { return o.Weight > 0 }) {
			warnings = append(warnings, review.NoOracle(market))
		}
		if text := review.PriceBeforeSeries(shell.KnownMoney(c), m.old, m.from, m.to); text != "" {
			warnings = append(warnings, text)
		}
	}
	slices.Sort(warnings)
	for _, text := range slices.Compact(warnings) {
		shell.WarnOfInput(c, "%s", text)
	}
	return nil
}
