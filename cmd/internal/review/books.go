package review

import (
	"context"
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

// ReadBooks is [payouts.ReadBooks] with the posted statements. Every plan and every check of transfers needs both.
func ReadBooks(ctx context.Context, node *client.Client, money phrase.Money, rows []fsm.PayoutRow) (payouts.Books, error) {
	// A statement that is approved meanwhile must be in one of the answers, so the posted ones come first.
	posted, err := PostedStatements(ctx, node)
	if err != nil {
		return payouts.Books{}, fmt.Errorf("requesting the posted statements: %w", err)
	}
	books, err := payouts.ReadBooks(ctx, node, money, rows)
	books.Posted = posted
	return books, err
}
