package shell

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// idShape matches an id or its beginning. A node searches for no fewer digits.
var idShape = regexp.MustCompile(`^[0-9a-f]{4,64}$`)

// IDDigits returns the digits of an id as the program prints it: also with its kind, or in groups. It returns "" for other text.
func IDDigits(kind, typed string) string {
	digits := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(typed, kind+"/"), " ", ""))
	if !idShape.MatchString(digits) {
		return ""
	}
	return digits
}

// idKinds are the kinds of objects whose ids may be shortened.
var idKinds = map[string]struct {
	digits int
	list   string // the command that shows the whole ids
}{
	api.KindDisbursement: {64, "tallyvault treasury list"},
	api.KindWithdrawal:   {64, "tallyvault treasury withdrawals"},
	api.KindCommand:      {64, "the output of the command"},
	api.KindKey:          {32, "tallyvault key list"},
}

// IDArgument returns the id that the first argument stands for.
func IDArgument(c *cli.Context, kind string) ([32]byte, error) {
	whole, err := WholeID(c, kind, c.Args().First())
	if err != nil {
		return [32]byte{}, err
	}
	stateOf(c).id = whole
	return envelope.ParseIdentity(whole)
}

// ArgumentID returns the digits of the id that [IDArgument] has found.
func ArgumentID(c *cli.Context) string { return stateOf(c).id }

// WholeID returns the id of an object from its first digits. A whole id needs no node. A command that
// signs shows the object, because the node has chosen it.
func WholeID(c *cli.Context, kind, typed string) (string, error) {
	of, digits := idKinds[kind], IDDigits(kind, typed)
	switch {
	case digits == "" || len(digits) > of.digits:
		return "", WithAdvice(Usage("%q is not the ID of a %s: pass its %d hex digits, or at least the first 4", typed, kind, of.digits), "See %s.", of.list)
	case len(digits) == of.digits:
		return digits, nil
	}
	if path := ReadingKey(c); path != "" { // more digits would not mend a wrong key
		if _, err := ReadKey(c, path); err != nil {
			return "", err
		}
	}
	var e api.Explanation
	err := Connected(func(ctx context.Context, _ *cli.Context, node *client.Client) (err error) {
		e, err = node.Explain(ctx, kind+"/"+digits)
		return err
	})(c)
	whole := strings.TrimPrefix(e.Object, kind+"/")
	switch refused, ok := errors.AsType[*client.Refused](err); {
	case ok && refused.Fields["objects"] != "":
		return "", WithAdvice(Usage("%s matches several IDs: pass more digits", typed), "%s\nTo tell them apart, see %s.", words.Line(refused.Recovery), of.list)
	case client.IsCode(err, string(fsm.NotFound)), ok && refused.Fields["field"] == "id": // a node calls digits malformed that it cannot complete
		return "", WithAdvice(fmt.Errorf("no %s that this key may read has an ID that begins with %s", kind, typed), "Compare the digits with %s.", of.list)
	case ok:
		return "", err
	case err != nil:
		return "", WithAdvice(fmt.Errorf("looking up the %s that begins with %s: %w", kind, typed, err), "Only a node can complete an ID. Offline, pass all %d digits.", of.digits)
	case e.Kind != kind || len(whole) != of.digits || !idShape.MatchString(whole) || !strings.HasPrefix(whole, digits):
		return "", WithAdvice(fmt.Errorf("the node responded with %q, which is not a %s that begins with %s", e.Object, kind, typed), "Use another node with --api URL, and report this one to its operator.")
	}
	isInReview := ShowsReviews(c) && (kind == api.KindDisbursement || kind == api.KindWithdrawal)
	if HasFlag(c.Command, "valid-for") && !isInReview {
		said := terminal.WidthOf(c.App.ErrWriter).Paragraph(e.Sentence, 110, "  ")
		PrintMessage(c, "%s stands for %s %s. The node says:\n  %s", typed, kind, whole, said)
	}
	return whole, nil
}
