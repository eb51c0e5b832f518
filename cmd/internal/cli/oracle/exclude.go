package oracle

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/agent"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// exclusions parses the values of --exclude, each NUMBER:TOTAL:REASON, for the accepted readings
// of an attestation. The total is in the unit of the market, unless it has its own.
func exclusions(texts []string, b fsm.Attest, list []api.Reading, meters map[string]api.Meter) ([]fsm.Exclusion, error) {
	var all []fsm.Exclusion
	for _, text := range texts {
		parts := strings.Split(text, ":")
		number, err := strconv.ParseUint(parts[0], 10, 64)
		if len(parts) != 3 || err != nil {
			return nil, shell.Usage("--exclude %q: want NUMBER:TOTAL:REASON, such as 10:18.5:step", text)
		}
		i := slices.IndexFunc(list, func(r api.Reading) bool { return uint64(r.Number) == number })
		switch {
		case i < 0:
			return nil, shell.Usage("--exclude %s: this reading is not open, or not in the range", text)
		case slices.Contains(b.Rejects, number):
			return nil, shell.Usage("--exclude %s: a rejected reading credits nothing, so there is nothing to exclude", text)
		case slices.ContainsFunc(all, func(x fsm.Exclusion) bool { return x.Number == number }):
			return nil, shell.Usage("--exclude %s: reading %d has a total already", text, number)
		}
		meter := meters[list[i].Meter]
		total, err := entered.ParseQuantity(parts[1], meter.Unit, meter.Decimals)
		if err != nil {
			return nil, shell.Usage("--exclude %s: %v", text, err)
		}
		if register := list[i].Register; register != nil && total > uint64(*register) {
			return nil, shell.Usage("--exclude %s: the register of meter %s has only %s", text, meter.Meter, shown(meter, *register))
		}
		all = append(all, fsm.Exclusion{Number: number, Total: total, Reason: parts[2]})
	}
	slices.SortFunc(all, func(a, b fsm.Exclusion) int { return cmp.Compare(a.Number, b.Number) })
	return all, nil
}

// checkFindings refuses a verifier's reason while the committee follows rules 1.
func checkFindings(ctx context.Context, node *client.Client, list []fsm.Exclusion) error {
	at := slices.IndexFunc(list, func(x fsm.Exclusion) bool { return slices.Contains(agent.Findings(), x.Reason) })
	if at < 0 {
		return nil
	}
	status, err := node.Status(ctx)
	if err != nil || status.Rules.Active >= 2 {
		return err
	}
	return shell.WithAdvice(fmt.Errorf("--exclude: the reason %s needs protocol version 2, and the committee runs version 1", list[at].Reason),
		"Use rate, step, night or dark, or ask the admins to activate the latest version: tallyvault rules raise --newest --post. Nothing was signed.")
}
