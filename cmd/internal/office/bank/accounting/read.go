package accounting

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/transport/api"
)

// maxPart bounds a member of an export, and a row of its longest lists, in bytes.
const maxPart = 512 << 20

// ReadExport reads the parts of an export that a journal needs. It skips the longest lists row
// by row and leaves them empty, because the receipts contain the same data.
func ReadExport(r io.Reader) (api.TreasuryExport, error) {
	var e api.TreasuryExport
	left := &io.LimitedReader{R: r, N: maxPart}
	in := json.NewDecoder(left)
	if err := expect(in, '{'); err != nil {
		return e, err
	}
	members := map[string]json.RawMessage{}
	for in.More() {
		name, err := in.Token()
		if err != nil {
			return e, err
		}
		switch left.N = maxPart; name {
		case "disbursements", "withdrawals":
			err = skipList(in, left)
		default:
			var value json.RawMessage
			err = in.Decode(&value)
			members[name.(string)] = value // a member's name is always a string
		}
		if err != nil {
			return e, err
		}
	}
	if err := expect(in, '}'); err != nil {
		return e, err
	}
	text, err := json.Marshal(members)
	if err != nil {
		return e, err
	}
	if err := format.CheckHeader("the export", members["format"], `"tallyvault treasury export v`, format.First); err != nil {
		return e, err
	}
	if err := json.Unmarshal(text, &e); err != nil {
		return e, err
	}
	if e.Format != api.ExportFormat {
		return e, fmt.Errorf("the export has the format %.64q: want %q", e.Format, api.ExportFormat)
	}
	return e, nil
}

// expect reads a delimiter.
func expect(in *json.Decoder, want json.Delim) error {
	got, err := in.Token()
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	if err == nil && got != want {
		return fmt.Errorf("found %v, want %v", got, want)
	}
	return err
}

// skipList reads a list without keeping it in memory.
func skipList(in *json.Decoder, left *io.LimitedReader) error {
	if err := expect(in, '['); err != nil {
		return err
	}
	for in.More() {
		left.N = maxPart
		var row json.RawMessage
		if err := in.Decode(&row); err != nil {
			return err
		}
	}
	return expect(in, ']')
}
