package witness

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// maxAttempts bounds the requests for one cosignature. Other nodes move the witness on meanwhile.
const maxAttempts = 3

// Errors of a request. They have no text of the witness, since everybody can read conditions.
var (
	errNoAnswer    = errors.New("it does not answer")
	errNoSignature = errors.New("its answer has no valid cosignature by the key that the committee has named")
)

// NewHTTPClient returns the client for requests to witnesses. It follows no redirect, and does not verify
// certificates: requests are public, answers are signed, and a node that witnesses often has a certificate of
// its own making.
func NewHTTPClient() *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, MaxResponseHeaderBytes: MaxMessage, IdleConnTimeout: idleFor,
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // see above
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// A submission brings one checkpoint to one witness.
type submission struct {
	client     *http.Client
	witness    proof.Witness
	checkpoint proof.Checkpoint
	note       []byte
	proveTree  func(size, old uint64) (tlog.TreeProof, error)
}

// run requests the cosignature. old is the size that the witness probably has.
func (s submission) run(ctx context.Context, old uint64) (c proof.Cosignature, err error) {
	for range maxAttempts {
		r := request{old: old, note: s.note}
		if old > 0 {
			if r.proof, err = s.proveTree(s.checkpoint.Size, old); err != nil {
				return c, fmt.Errorf("this node cannot prove the checkpoint: %w", err)
			}
		}
		c, err = s.post(ctx, r)
		refusal, refused := errors.AsType[*Refusal](err)
		switch {
		case !refused || refusal.Status != http.StatusConflict || refusal.Size > s.checkpoint.Size:
			return c, err
		case refusal.Size == old: // the size is right, so the root is not
			return c, &Refusal{Status: http.StatusUnprocessableEntity}
		}
		old = refusal.Size
	}
	return c, err
}

func (s submission) post(ctx context.Context, r request) (c proof.Cosignature, err error) {
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(s.witness.URL, "/")+Path, bytes.NewReader(r.format()))
	if err != nil {
		return c, errors.New("its URL is not valid")
	}
	answer, err := s.client.Do(post)
	if err != nil {
		return c, errNoAnswer
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(answer.Body, MaxMessage))
	if err != nil {
		return c, errNoAnswer
	}
	if answer.StatusCode == http.StatusOK {
		return s.cosignatureIn(string(body))
	}
	refusal := &Refusal{Status: answer.StatusCode}
	if refusal.Status == http.StatusConflict {
		if refusal.Size, err = parseSize(strings.TrimSpace(string(body))); err != nil {
			return c, errNoSignature
		}
	}
	return c, refusal
}

// cosignatureIn returns the witness's cosignature in an answer, which may have lines of its other keys too.
func (s submission) cosignatureIn(answer string) (proof.Cosignature, error) {
	for line := range strings.Lines(answer) {
		if c, err := proof.ParseCosignature(line); err == nil && c.By(s.witness) {
			if c.Verify(s.witness.Key, s.checkpoint) {
				return c, nil
			}
			break
		}
	}
	return proof.Cosignature{}, errNoSignature
}
