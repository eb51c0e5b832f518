package query

import (
	"encoding/base64"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

func AdminRules(s State, r rights.Reader, _ *Input) (api.AdminRules, error) {
	rules, delayed := s.View.AdminRules(), s.Delayed()
	out := api.AdminRules{
		Facts: s.Facts(), Threshold: rules.Threshold, Admins: []string{}, Waiting: []api.WaitingCommand{},
		DelayEpochs: api.Uint64(rules.DelayEpochs), DelayMs: s.BlocksMs(rules.DelayEpochs * s.Genesis().EpochBlocks),
	}
	if r.All {
		out.Admins = append(out.Admins, s.Admins()...)
	}
	s.OweRows(len(delayed))
	for _, d := range delayed {
		if r.ReadsDelayed(s.View, d.Command) {
			out.Waiting = append(out.Waiting, waitingCommandOf(s, d))
		}
	}
	return out, nil
}

func waitingCommandOf(s State, d fsm.Delayed) api.WaitingCommand {
	return api.WaitingCommand{
		ID: d.Command.Identity().String(), Command: d.Command.Name(), PayloadType: d.Command.Type.PayloadType(), Payload: base64.StdEncoding.EncodeToString(d.Command.Payload),
		Signers: d.Signers, DueHeight: api.Uint64(d.Due), DueAt: s.at(d.Due),
		Account: string(waiting.AccountOf(s.View, d)), Changes: waiting.Changes(s.View, d),
	}
}
