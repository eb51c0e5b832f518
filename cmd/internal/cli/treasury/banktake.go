package treasury

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const takeFrom = "take-from"

// TakeFromFlag lets a file or list replace that of another admin.
func TakeFromFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: takeFrom, Usage: "with --" + notAtBank + ", take over the transfers that this `ADMIN` has taken; repeatable"}
}

// CheckTakeFrom refuses a take-over without the statement that makes it safe.
func CheckTakeFrom(c *cli.Context) error {
	if c.IsSet(takeFrom) && !c.Bool(notAtBank) {
		return shell.Usage("--%s needs --%s: ask the bank first whether it has the other admin's transfers", takeFrom, notAtBank)
	}
	return nil
}

// showsTakes reports whether a withdrawal proves that the cluster's protocol version has takes.
func showsTakes(w api.Withdrawal) bool { return w.NotTaken || w.TakenBy != "" }

// taker holds the name and key of the admin who signs take_transfers in this run.
type taker struct {
	name string // "" if no key of the run can take
	key  keyfile.Signer
}

// chooseTaker finds the key for some transfers, if the cluster records takes. Among several keys it prefers one whose
// owner has one of them already, and then the first. It opens no more keys than that needs.
func (w *writer) chooseTaker(list []payouts.Recorded) error {
	if !w.recordsTakes {
		return nil
	}
	var holders []string
	for _, r := range list {
		if take := w.takes.Of(r.Reference); take.By != "" && !w.takesOver(take.By) {
			holders = append(holders, take.By)
		}
	}
	for _, path := range keysOf(w.c) {
		one, err := takerOf(w.c, w.node, path)
		if err != nil {
			return err
		}
		isBest := one.name != "" && (len(holders) == 0 || slices.Contains(holders, one.name))
		if isBest || w.taker.name == "" {
			w.taker = one
		}
		if isBest {
			break
		}
	}
	return nil
}

// keysOf returns the files in --key, or else the saved one.
func keysOf(c *cli.Context) []string {
	if saved := shell.ReadingKey(c); !c.IsSet("key") && saved != "" {
		return []string{saved}
	}
	return c.StringSlice("key")
}

func takerOf(c *cli.Context, node *client.Client, path string) (taker, error) {
	key, err := shell.ReadKey(c, path)
	if err != nil {
		return taker{}, err
	}
	ctx, cancel := shell.TimeLimit(c.Context, c)
	defer cancel()
	list, err := shell.FetchKeys(ctx, node, url.Values{"key": {envelope.KeyID(key.ID()).String()}})
	if err != nil {
		return taker{}, fmt.Errorf("requesting the scopes of %s: %w", path, err)
	}
	if len(list) == 0 || !list[0].Live || !slices.Contains(list[0].Scopes, takeScope) {
		return taker{}, nil
	}
	return taker{list[0].Principal, key}, nil
}

var takeScope = shell.ScopeOf(fsm.TypeTakeTransfers.String())

// takesOver reports whether the command line takes transfers over from an admin.
func (w *writer) takesOver(admin string) bool {
	return slices.Contains(w.c.StringSlice(takeFrom), admin)
}

// isWithheld reports whether a transfer is taken, and this run may not have it.
func (w *writer) isWithheld(r payouts.Recorded) bool {
	holder := w.takes.Of(r.Reference).By
	return holder != "" && holder != w.taker.name && (w.taker.name == "" || !w.takesOver(holder))
}

// checkWithheld returns an error that names the transfers which this run may not have, if there are any.
func (w *writer) checkWithheld(list []payouts.Recorded) error {
	withheld := slices.DeleteFunc(slices.Clone(list), func(r payouts.Recorded) bool { return !w.isWithheld(r) })
	if len(withheld) == 0 {
		return nil
	}
	var facts, flags []string
	for _, group := range words.GroupBy(withheld, func(r payouts.Recorded) fsm.Take { return w.takes.Of(r.Reference) }) {
		take := w.takes.Of(group[0].Reference)
		facts = append(facts, fmt.Sprintf("%s has taken %s into %s", take.By, namesOf(group), documentWords(take.Document)))
		if flag := "--" + takeFrom + " " + phrase.Quote(take.By); !slices.Contains(flags, flag) {
			flags = append(flags, flag)
		}
	}
	err := errors.New(strings.Join(facts, "; ") + ", and a second document could pay that twice")
	if w.taker.name == "" {
		return shell.WithAdvice(err, "Only an admin's key with the scope %s gets taken transfers: pass one with --key.", takeScope)
	}
	step := "add --" + notAtBank + " " + strings.Join(flags, " ")
	if shell.InPage(w.c) {
		step = "take them over under More options."
	}
	return shell.WithAdvice(err, "Ask that admin or the bank. Only if the bank never got them, %s", step)
}

func documentWords(document string) string {
	if payouts.Kind(document) == bankname.AnyList {
		return "a list of manual transfers"
	}
	return "the SEPA file " + document
}

// take has the cluster record that the taker has some transfers in a document. It sends nothing for those that she has
// there already. Without a taker, the transfers stay free.
func (w *writer) take(document string, list []payouts.Transfer) error {
	if w.taker.name == "" {
		return nil
	}
	handovers := w.takes.Handovers(list, fsm.Take{By: w.taker.name, Document: document}, shell.MostRows(w.c, fsm.MaxPayouts))
	if len(handovers) == 0 {
		return nil
	}
	if err := w.checkOut(document, list); err != nil {
		return err
	}
	commands := signing.Singles(fsm.TypeTakeTransfers.String(), len(handovers), func(i int, h fsm.Header) any {
		return fsm.TakeTransfers{Header: h, Document: document, Replaces: handovers[i].Replaces, References: handovers[i].References}
	})
	err := signing.SendAside(w.c, w.node, w.taker.key, commands)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, client.ErrUnknown):
		return shell.WithAdvice(fmt.Errorf("taking the transfers: %w", err), "Nothing was written. Run the same command again: it takes no transfer twice.")
	}
	shell.PrintMessage(w.c, "Nothing is written, since the cluster has not recorded that %s takes the transfers.\n", w.taker.name)
	return err
}

// checkOut refuses an --out that exists, since no command takes a take back. It may be an earlier list with this content.
func (w *writer) checkOut(document string, list []payouts.Transfer) error {
	isNew := func(t payouts.Transfer) bool { return w.memory.Of(t.Withdrawal.Reference) != bankname.AnyList }
	if !shell.WritesFile(w.c) || (payouts.Kind(document) == bankname.AnyList && !slices.ContainsFunc(list, isNew)) {
		return nil
	}
	if _, err := shell.Files(w.c).Stat(w.c.String("out")); err == nil {
		return shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", w.c.String("out")), "Name another file, or remove that one.")
	}
	return nil
}

// reportTake says what the other admins know of a document.
func (w *writer) reportTake() {
	switch {
	case !w.recordsTakes:
		shell.WarnOfInput(w.c, "this computer cannot see the files and lists of other computers or earlier releases. Check that none has these transfers.")
	case w.taker.name == "":
		shell.WarnOfInput(w.c, "these transfers stay not taken, so another admin can write them too. Only an admin's key with the scope %s takes them.", takeScope)
	default:
		shell.PrintMessage(w.c, "Every admin sees that %s has taken these transfers.\n", w.taker.name)
	}
}
