package status

import (
	"context"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// explanationWithPosted returns the text of an explanation, followed by the posted commands of its object.
func explanationWithPosted(ctx context.Context, c *cli.Context, node *client.Client, money phrase.Money, e api.Explanation) string {
	posted := signing.Lookup(c, node).On(ctx, objectsIn(e)...)
	for i, w := range e.Waits {
		if posted.Waits && len(w.Who) == 0 {
			e.Waits[i].Who = []string{"admins, see below"}
		}
	}
	text := shell.Explanation(money, e, shell.OutputWidth(c))
	if len(posted.Lines) > 0 {
		text += "\n" + strings.Join(posted.Lines, "\n") + "\n"
	}
	return text
}

// objectsIn returns the objects of an explanation that can have posted commands.
func objectsIn(e api.Explanation) []string {
	switch {
	case e.Disbursement != nil:
		return review.ObjectsOfPayment(*e.Disbursement)
	case e.Withdrawal != nil:
		return []string{api.KindWithdrawal + "/" + e.Withdrawal.ID}
	}
	switch e.Kind {
	case api.KindCommand, api.KindReading, api.KindTally, api.KindReceipt, api.KindSettlement:
		return nil
	case api.KindNode:
		return []string{e.Object, "setting/committee"}
	}
	return append(words.Each(e.Keys, func(k api.Key) string { return api.KindKey + "/" + k.Key }), e.Object)
}

// describeOwn describes the commands that wait for the signature of the key's owner.
func (s clusterStatus) describeOwn(c *cli.Context) []string {
	i := slices.IndexFunc(s.Nodes, func(n *nodeStatus) bool { return n.inbox.MaySign })
	if i < 0 || c.Bool("json") {
		return nil
	}
	ctx, cancel := shell.OfflineLimit(c)
	defer cancel()
	own := words.Each(s.own(), func(a approval) client.Listed { return a.Listed })
	return signing.Lookup(c, s.Nodes[i].node).Describe(ctx, s.Nodes[i].inbox, own)
}
