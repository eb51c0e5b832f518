package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

func explainCommand() *cli.Command {
	return &cli.Command{
		Name:      "explain",
		Usage:     "explain an object: what it is waiting for and who can act",
		ArgsUsage: "ID",
		Description: `ID is one of

   energy/17              reading 17 of the market energy; 17 alone if no other market has one
   settlement/energy/3    settlement 3 and its money
   tally/energy/17        the votes on reading 17
   roof-1, sunny, city    a meter, provider, payer, oracle, admin or node
   provider/sunny/held    an account of the ledger
   9c56, 9c56ab12...      a command, payment, withdrawal or key, by the first digits of its id
   receipt/42             the receipt at leaf 42 of the journal
   "bank 2026-11-23/1"    the reference of a bank transfer
   "invoice 77"           words from the title or memo of a payment from the treasury
   sunny.key              a file: a key, a public key, a signed command or a receipt

If an ID stands for several objects, the answer lists them: then use KIND/NAME, such as
meter/windy.

   tallyvault explain energy/17 --key auditor.key --genesis genesis.json`,
		Flags:  append([]cli.Flag{readerKeyFlag(), staleFlag(), jsonFlag()}, clusterFlags()...),
		Action: explain,
	}
}

func explain(c *cli.Context) error {
	if err := requireArguments(c, 1, -1); err != nil {
		return err
	}
	id, err := idIn(c, strings.Join(c.Args().Slice(), " "))
	if err != nil {
		return err
	}
	ctx, node, done, err := connect(c)
	if err != nil {
		return err
	}
	defer done()
	e, err := node.Explain(ctx, id)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, e)
	}
	money, err := clusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	return printf(c, "%s", explanation(money, e))
}

// maxExplained bounds the size of a file whose id is explained.
const maxExplained = 1 << 20

// idIn returns the id of the object in a file. Every other argument is an id itself.
func idIn(c *cli.Context, argument string) (string, error) {
	if info, err := os.Stat(argument); err != nil || !info.Mode().IsRegular() {
		return argument, nil //nolint:nilerr // There is no such file.
	}
	content, err := smallfile.Read(argument, maxExplained)
	if err != nil {
		return "", err
	}
	kind := smallfile.Kind(content)
	switch {
	case kind == "":
		return argument, nil
	case strings.Contains(kind, "key"):
		k, err := describeKey(c, argument)
		return api.KindKey + "/" + k.KeyID, err
	case kind == "a receipt":
		p, err := proof.ParseProof(content)
		return fmt.Sprintf("%s/%d", api.KindReceipt, p.Index), err
	case strings.HasPrefix(kind, "a command"):
		e, err := envelope.Parse(content)
		return api.KindCommand + "/" + e.Identity().String(), err
	}
	return "", fmt.Errorf("%s looks like %s: explain takes the file of a key, a signed command or a receipt", argument, kind)
}

// explanation formats an answer as text: the main sentence, one line per open condition,
// and related objects.
func explanation(money phrase.Money, e api.Explanation) string {
	var b strings.Builder
	b.WriteString(words.Wrap(e.Sentence, 100, ""))
	if len(e.Waits) > 0 {
		b.WriteString("\n")
		rows := [][]string{{"waits for", "have", "need", "ends by itself", "who can act"}}
		for _, w := range e.Waits {
			rows = append(rows, waitRow(money, w))
		}
		b.WriteString(words.Columns(rows))
	}
	if e.Tally != nil {
		b.WriteString("\n" + tallyTable(*e.Tally))
	}
	if e.Settlement != nil && len(e.Settlement.Covers) > 0 {
		b.WriteString("\n" + covered(*e.Settlement))
	}
	if len(e.Keys) > 0 {
		rows := [][]string{{"key", "active", "scopes"}}
		for _, k := range e.Keys {
			rows = append(rows, []string{k.Key, yesNo(k.Live), strings.Join(k.Scopes, ", ")})
		}
		b.WriteString("\n" + words.Columns(rows))
	}
	if len(e.Alarms) > 0 {
		fmt.Fprintf(&b, "\nALARM: %s (runbooks/alarms.md)\n", strings.Join(e.Alarms, "; "))
	}
	if len(e.Related) > 0 {
		fmt.Fprintf(&b, "\nSee also: %s\n", strings.Join(e.Related, ", "))
	}
	if e.Runbook != "" {
		fmt.Fprintf(&b, "Runbook: %s\n", e.Runbook)
	}
	return b.String()
}

func waitRow(money phrase.Money, w api.Wait) []string {
	row := []string{strings.ReplaceAll(w.For, "_", " "), "-", "-", "-", "no one needs to"}
	amount := func(n string) string { return phrase.Group(n) + " " + w.Unit }
	if w.Unit == treasury.Asset {
		amount = money.Amount
	}
	if w.Have != "" {
		row[1] = strings.TrimSuffix(amount(w.Have), " "+w.Unit)
	}
	if w.Need != "" {
		row[2] = amount(w.Need)
	}
	if w.Until != nil {
		row[3] = fmt.Sprintf("height %d, %s", *w.Until, "in "+phrase.About(*w.AboutMs))
	}
	if w.For == api.WaitFinality {
		row[4] = "the nodes, automatically"
	} else if len(w.Who) > 0 {
		row[4] = strings.Join(w.Who, ", ")
	}
	return row
}

// tallyTable lists the votes on a reading.
func tallyTable(sheet api.TallySheet) string {
	rows := [][]string{{"oracle", "weight", "vote"}}
	for _, m := range sheet.Members {
		vote := m.Vote
		if m.Excluded != nil {
			vote += fmt.Sprintf(", but %s register units of the meter do not count in all (%s)", phrase.Group(num(*m.Excluded)), m.ExcludedFor)
		}
		if m.Silent != "" {
			vote += ", " + m.Silent
		}
		if m.Twice {
			vote += ", contradicted later"
		}
		rows = append(rows, []string{m.Oracle, phrase.Group(num(m.Weight)), vote})
	}
	return words.Columns(rows)
}

// covered lists the readings of a settlement, those with the same oracles on one line.
func covered(set api.Settlement) string {
	var b strings.Builder
	for _, group := range set.Covers {
		numbers := make([]string, 0, len(group.Numbers))
		for _, n := range group.Numbers {
			numbers = append(numbers, fmt.Sprint(uint64(n)))
		}
		text := fmt.Sprintf("%s of %s, accepted by %s: %s", phrase.Count(uint64(len(numbers)), "reading"), set.Market, strings.Join(group.AcceptedBy, ", "), strings.Join(numbers, ", "))
		if group.ExcludedFor != "" {
			text += fmt.Sprintf(" (from here on, %s register units do not count: %s)", phrase.Number(uint64(group.Excluded)), group.ExcludedFor)
		}
		b.WriteString(words.Wrap(text, 100, "  "))
	}
	return b.String()
}
