package prices

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/pricefile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// voteLane is used neither by commands that people send, nor by an agent with fewer than 14 markets. If another
// program with the same key uses it too, the vote is signed again with the next nonce.
const voteLane = "13"

// OracleCommand returns "oracle prices".
func OracleCommand() *cli.Command {
	common := slices.DeleteFunc(signing.SingleFlags(), func(f cli.Flag) bool { return f.Names()[0] == "lane" || f.Names()[0] == "out" })
	lane := &cli.StringFlag{Name: "lane", Value: voteLane, Usage: "nonce `LANE`; an agent with the same key uses lanes from 0 up"}
	return &cli.Command{
		Name:      "prices",
		Usage:     "vote on the next prices of a market's series",
		ArgsUsage: "FILE",
		Description: `Votes on the prices in FILE that follow the end of the series. It asks no question, and sends
nothing if your vote stands already, so you can run it every hour.

   tallyvault oracle prices today.csv --market spot --key oracle-a.key --genesis genesis.json

` + fileHelp + `

It exits with status 1 if the file contradicts the series or another oracle's vote, but still
votes on what follows the series. At a price above the highest one, the vote ends. The status is
also 1 if the series has ended and the file cannot extend it.`,
		Flags:  slices.Concat([]cli.Flag{shell.MarketFlag(), lane}, fileFlags(), common),
		Before: shell.Needs("key", "genesis"),
		Action: vote,
	}
}

// voteResult is the output of "oracle prices --json".
type voteResult struct {
	Market      string   `json:"market"`
	Oracle      string   `json:"oracle"`
	Commands    int      `json:"commands"`     // that this run has sent
	VotedUntil  int64    `json:"voted_until"`  // the end of the oracle's open vote, or 0
	PricedUntil int64    `json:"priced_until"` // after the run
	Awaited     []string `json:"awaited"`      // oracles that have not stated the first price of the open vote
	Problems    []string `json:"problems"`
}

// ballot is one run of "oracle prices".
type ballot struct {
	market
	c      *cli.Context
	file   pricefile.File
	prices api.Prices // as they were read last
	result voteResult
	advice string // for the first problem
}

func vote(c *cli.Context) error {
	in, err := readInput(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	b := ballot{c: c}
	if b.market, err = readMarket(ctx, c, node); err != nil {
		return err
	}
	key, err := shell.KeyOwner(ctx, c, node)
	if err != nil {
		return err
	}
	b.result = voteResult{Market: b.id(), Oracle: key.Principal, Awaited: []string{}, Problems: []string{}}
	if err := b.prepare(in); err != nil {
		return err
	}
	if err := b.send(); err != nil {
		return err
	}
	b.checkProgress()
	if err := b.report(); err != nil || len(b.result.Problems) == 0 {
		return err
	}
	return shell.WithAdvice(in.named(errors.New(strings.Join(b.result.Problems, "; "))), "%s", b.advice)
}

// prepare reads the file and the series, and refuses a run that cannot vote.
func (b *ballot) prepare(in input) (err error) {
	if err := b.needSeries(); err != nil {
		return err
	}
	if b.file, err = in.parse(b.c, b.market); err != nil {
		return err
	}
	if err := b.refresh(); err != nil {
		return err
	}
	if !slices.ContainsFunc(b.prices.Votes, func(v api.PriceVote) bool { return v.Oracle == b.result.Oracle }) {
		if slices.Contains(b.newOracles(b.prices), b.result.Oracle) {
			return shell.WithAdvice(fmt.Errorf("the weight of %s in market %s applies from the next epoch on", b.result.Oracle, b.id()), "Run the same command again then.")
		}
		return shell.WithAdvice(fmt.Errorf("%s is no oracle with a vote in market %s", b.result.Oracle, b.id()),
			"Pass an oracle's --key, or ask the admins for a weight: tallyvault oracle weight --market %s --oracle ORACLE --weight 1 --post", phrase.Quote(b.id()))
	}
	if err := cmp.Or(checkNoHole(b.file, b.prices.Series.PricedUntil), b.file.CheckUnit(b.prices.AsSeries(), uint64(b.UnitPrice))); err != nil {
		return in.named(err)
	}
	return nil
}

// checkNoHole refuses a file that begins after a time from which prices are needed.
func checkNoHole(f pricefile.File, needed int64) error {
	if f.From() <= needed {
		return nil
	}
	return fmt.Errorf("line %d begins at %s, but prices are needed from %s on, and a series has no holes: add the earlier prices",
		f.Rows[0].Line, words.Time(f.From()), words.Time(needed))
}

func (b *ballot) refresh() (err error) {
	ctx, cancel := shell.TimeLimit(b.c.Context, b.c)
	defer cancel()
	b.prices, err = b.pricesBeside(ctx, b.file)
	return err
}

// send votes as far as it can. A vote must begin at the end of the series, so the steps beyond one command follow only
// after the series has grown.
func (b *ballot) send() error {
	b.compare()
	until := b.file.Until()
	if r, found := firstAbove(b.file, b.prices.Series.PricedUntil, uint64(b.prices.Series.Highest)); found {
		until = r.From
		b.note(fmt.Sprintf("line %d gives %s from %s, but the highest price is %s, so the vote ends there",
			r.Line, b.price(r.UnitPrice), words.Time(r.From), b.price(uint64(b.prices.Series.Highest))),
			"If the price is right, the admins must allow it: tallyvault market prices set --market "+phrase.Quote(b.id())+" --highest PRICE --post")
	}
	for {
		from := b.prices.Series.PricedUntil
		steps := b.file.Steps(from, until)
		if steps = steps[:min(len(steps), oracle.MaxStepsPerCommand)]; len(steps) == 0 || b.stands(steps) {
			return nil
		}
		commands := signing.Singles("attest_prices", 1, func(_ int, h fsm.Header) any {
			return fsm.AttestPrices{Header: h, PriceSteps: fsm.PriceSteps(oracle.PricesOf(b.id(), from, steps))}
		})
		err := signing.Sequence{Commands: commands, Node: b.node, Unasked: true, Quiet: true, Advisory: true}.Run(b.c)
		if err != nil || signing.ModeOf(b.c).Previews() {
			return err
		}
		b.result.Commands++
		if err := b.refresh(); err != nil || b.prices.Series.PricedUntil <= from {
			return err
		}
	}
}

// stands reports whether the oracle's open vote has these steps, and another one would change nothing. After a change of
// the weights, the open votes may be enough, and only a new vote lets the rules count them.
func (b *ballot) stands(steps []oracle.Step) bool {
	until, _ := oracle.SameUntil(steps, b.prices.AsSeries().VoteOf(b.result.Oracle), b.prices.Series.PricedUntil)
	weight, _ := b.support(steps)
	return until == steps[len(steps)-1].Until && weight < uint64(b.prices.Required)
}

// support returns the weight of the votes that begin with the same price as some steps, and the other oracles.
func (b *ballot) support(steps []oracle.Step) (weight uint64, others []string) {
	for _, v := range b.prices.Votes {
		if len(v.Steps) > 0 && uint64(v.Steps[0].UnitPrice) == steps[0].UnitPrice {
			weight += uint64(v.Weight)
		} else {
			others = append(others, v.Oracle)
		}
	}
	return weight, others
}

// compare notes where the file first contradicts the series, and the vote of each other oracle.
func (b *ballot) compare() {
	series := b.prices.AsSeries()
	own := b.file.Steps(0, b.file.Until())
	advice := "Check the source, --factor and --markup, and compare: tallyvault market prices show --market " + phrase.Quote(b.id())
	if d, differ := firstDifference(own, series.Steps, max(b.file.From(), series.Start)); differ {
		b.note(b.contradiction(b.file, d, "the series"), advice)
	}
	for _, v := range series.Votes {
		if d, differ := firstDifference(own, v.Steps, b.prices.Series.PricedUntil); differ && v.Oracle != b.result.Oracle {
			b.note(b.contradiction(b.file, d, "the vote of "+v.Oracle), advice)
		}
	}
}

// checkProgress notes a file that cannot extend a series for which readings wait. Its source may be stuck.
func (b *ballot) checkProgress() {
	if end := b.prices.Series.PricedUntil; b.result.Commands == 0 && b.file.Until() <= end && b.prices.Series.Awaits(b.node.Now().UnixMilli()) {
		b.note(fmt.Sprintf("it has no prices after %s, when the series ended, so readings wait", words.Time(end)), "Check that its source still publishes prices.")
	}
}

func (b *ballot) note(problem, advice string) {
	if b.result.Problems = append(b.result.Problems, problem); b.advice == "" {
		b.advice = advice
	}
}

// report prints the result. A preview has printed its command instead, unless there is none.
func (b *ballot) report() error {
	r := &b.result
	r.PricedUntil = b.prices.Series.PricedUntil
	text := "Sent nothing."
	if r.Commands > 0 {
		text = fmt.Sprintf("Sent %s.", phrase.Count(uint64(r.Commands), "vote"))
	}
	text += fmt.Sprintf(" Market %s is priced until %s.\n", b.id(), words.Time(r.PricedUntil))
	reach := r.PricedUntil
	if open := b.prices.AsSeries().VoteOf(r.Oracle); len(open) > 0 {
		weight, others := b.support(open)
		r.VotedUntil, r.Awaited = open[len(open)-1].Until, append(r.Awaited, others...)
		reach = r.VotedUntil
		text += fmt.Sprintf("Your vote until %s has weight %d of the required %d. Waiting for: %s.\n",
			words.Time(reach), weight, b.prices.Required, strings.Join(others, ", "))
	}
	switch {
	case signing.ModeOf(b.c).Previews():
		shell.PrintMessage(b.c, "%s", text)
		return nil
	case r.VotedUntil > 0 && reach < b.file.Until() && len(r.Problems) == 0:
		text += fmt.Sprintf("A vote has at most %d steps. Run this again for the rest when the series has grown.\n", oracle.MaxStepsPerCommand)
	case r.Commands == 0 && b.file.Until() <= r.PricedUntil:
		text += "The file has no later prices.\n"
	}
	return shell.PrintProse(b.c, r, text)
}
