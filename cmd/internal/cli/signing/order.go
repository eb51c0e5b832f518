package signing

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// turnOf returns the number of a command that must be sent after those of its step with lower ones, or 0. The parts of
// a statement have no numbers, so their salts state the order: see [ascendingHeaders].
func turnOf(e envelope.Envelope) uint64 {
	if parsed, err := command.Parse(e); err == nil {
		switch b := parsed.Body().(type) {
		case *fsm.Correct:
			return b.Number
		case *fsm.RecordStatement:
			return turnIn(b.ThresholdHeader)
		}
	}
	return uint64(raisedBy(e))
}

func turnIn(h fsm.ThresholdHeader) uint64 { return max(1, binary.BigEndian.Uint64(h.Salt[:])) }

// ascendingHeaders returns the headers of a step. Their random salts ascend, which signs the order of the commands.
func ascendingHeaders(headers command.Headers, n int) (list []fsm.ThresholdHeader, err error) {
	list = make([]fsm.ThresholdHeader, n)
	for i := range list {
		if list[i], err = headers.Threshold(); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(list, func(a, b fsm.ThresholdHeader) int { return cmp.Compare(turnIn(a), turnIn(b)) })
	return list, nil
}

// sortStatements puts the statements of several runs into the order in which they were written, since a return needs
// the transfer of an earlier line. Other commands keep their places.
func sortStatements(list []client.Pending) {
	var places []int
	var statements []client.Pending
	for i, p := range list {
		if CommandName(p.Command) == fsm.TypeRecordStatement.String() {
			places, statements = append(places, i), append(statements, p)
		}
	}
	slices.SortStableFunc(statements, func(a, b client.Pending) int {
		return cmp.Or(a.Issued.Compare(b.Issued), a.Expires.Compare(b.Expires))
	})
	for n, place := range places {
		list[place] = statements[n]
	}
}
