package trial

import (
	"context"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client"
)

// ActivateRules activates the newest rules that the nodes know, as the admins of a new cluster do, and waits for them.
func (c *Committee) ActivateRules(ctx context.Context, api *client.Client) error {
	for raised := uint32(0); ; {
		s, err := api.Status(ctx)
		if err != nil || s.Rules.Active >= s.Rules.Known {
			return err
		}
		if s.Rules.Next == nil && raised <= s.Rules.Active {
			raised = s.Rules.Active + 1
			if err := c.SubmitAsAdmins(ctx, api, &fsm.RaiseRules{Rules: raised, Release: s.Rules.NextRelease}); err != nil {
				return fmt.Errorf("activating protocol version %d: %w", raised, err)
			}
		}
		if err := wait.Sleep(ctx, 50*time.Millisecond); err != nil {
			return fmt.Errorf("waiting for protocol version %d: %w", s.Rules.Active+1, err)
		}
	}
}
