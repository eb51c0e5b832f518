package witness

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

const (
	// Path follows the URL of a witness.
	Path = "/add-checkpoint"
	// SizeType is the media type of an answer with status 409.
	SizeType = "text/x.tlog.size"
	// MaxMessage bounds requests and answers, in bytes.
	MaxMessage = 16 << 10

	maxHashes = 63
)

// A request asks a witness to cosign a checkpoint.
type request struct {
	old   uint64
	proof tlog.TreeProof
	note  []byte
}

func (r request) format() []byte {
	out := fmt.Appendf(nil, "old %d\n", r.old)
	for _, h := range r.proof {
		out = append(append(out, h.String()...), '\n')
	}
	return append(append(out, '\n'), r.note...)
}

func parseRequest(body []byte) (r request, err error) {
	head, note, _ := bytes.Cut(body, []byte("\n\n"))
	lines := strings.Split(string(head), "\n")
	size, found := strings.CutPrefix(lines[0], "old ")
	if r.old, err = parseSize(size); err != nil || !found {
		return r, errors.New(`the first line is not "old" and a size`)
	}
	if len(lines)-1 > maxHashes {
		return r, fmt.Errorf("the proof has more than %d hashes", maxHashes)
	}
	for i, line := range lines[1:] {
		h, err := tlog.ParseHash(line)
		if err != nil {
			return r, fmt.Errorf("line %d is not a hash", i+2)
		}
		r.proof = append(r.proof, h)
	}
	r.note = note
	return r, nil
}

func parseSize(text string) (uint64, error) {
	size, err := strconv.ParseUint(text, 10, 64)
	if err != nil || size > proof.MaxSize {
		return 0, errors.New("not the size of a tree")
	}
	return size, nil
}

// A Refusal is a witness's answer without a cosignature.
type Refusal struct {
	Status int    // of HTTP
	Size   uint64 // of the newest checkpoint that the witness has, with status 409
	Detail string // only on the witness's side, because nodes show no text of strangers
	// RetryAfter is the wait that the witness demands, or 0.
	RetryAfter time.Duration
}

func (r *Refusal) Error() string {
	text, known := map[int]string{
		http.StatusBadRequest:          "it cannot read the request",
		http.StatusForbidden:           "the signatures of the checkpoint do not satisfy its policy for this log",
		http.StatusNotFound:            "it does not know this log, or its URL is wrong",
		http.StatusConflict:            fmt.Sprintf("it has cosigned a journal of %d leaves", r.Size),
		http.StatusUnprocessableEntity: "it has cosigned another history of this log",
		http.StatusTooManyRequests:     "it wants fewer requests",
	}[r.Status]
	if !known {
		text = fmt.Sprintf("it answers with status %d", r.Status)
	}
	if r.RetryAfter > 0 {
		text += ", and asks for a pause of " + phrase.Duration(r.RetryAfter.Milliseconds())
	}
	if r.Detail != "" {
		text += ": " + r.Detail
	}
	return text
}
