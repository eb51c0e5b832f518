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
	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/internal/retryafter"
)

// maxAttempts bounds the requests for one cosignature: a witness may first state its size, and other nodes may move it on.
const maxAttempts = 3

// Errors of a request. They have no text of the witness, since everybody can read conditions.
var (
	errNoAnswer    = errors.New("it does not answer")
	errNoSize      = errors.New("it answers with status 409, and does not state its size")
	errNoSignature = errors.New("its answer has no valid cosignature by the key that the committee has named")
)

// NewHTTPClient returns the client for requests to witnesses. It follows no redirect, and does not verify
// certificates: requests are public, answers are signed, and a node that witnesses often has a certificate of
// its own making.
func NewHTTPClient() *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			Proxy: proxy.FromEnvironment, MaxResponseHeaderBytes: MaxMessage, IdleConnTimeout: idleFor,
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
	old        uint64 // the size that the witness probably has
	proveTree  func(size, old uint64) (tlog.TreeProof, error)
}

// run requests the cosignature. It also returns the size that the witness probably has then.
func (s submission) run(ctx context.Context) (line string, has uint64, err error) {
	has = s.old
	for range maxAttempts {
		r := request{old: has, note: s.note}
		if has > 0 {
			if r.proof, err = s.proveTree(s.checkpoint.Size, has); err != nil {
				return "", has, fmt.Errorf("this node cannot prove the checkpoint: %w", err)
			}
		}
		line, err = s.post(ctx, r)
		refusal, refused := errors.AsType[*Refusal](err)
		switch {
		case err == nil:
			return line, s.checkpoint.Size, nil
		case !refused || refusal.Status != http.StatusConflict:
			return "", has, err
		case refusal.Size == has: // the size is right, so the root is not
			return "", has, &Refusal{Status: http.StatusUnprocessableEntity, RetryAfter: refusal.RetryAfter}
		}
		if has = refusal.Size; has > s.checkpoint.Size || refusal.RetryAfter > 0 {
			break
		}
	}
	return "", has, err
}

func (s submission) post(ctx context.Context, r request) (string, error) {
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(s.witness.URL, "/")+Path, bytes.NewReader(r.format()))
	if err != nil {
		return "", errors.New("its URL is not valid")
	}
	answer, err := s.client.Do(post)
	if err != nil {
		return "", errNoAnswer
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(answer.Body, MaxMessage))
	if err != nil {
		return "", errNoAnswer
	}
	if answer.StatusCode == http.StatusOK {
		line, valid := cosignatureIn(string(body), s.witness, s.checkpoint)
		if !valid {
			return "", errNoSignature
		}
		return line, nil
	}
	refusal := &Refusal{Status: answer.StatusCode, RetryAfter: retryafter.Pause(answer.Header, longestInterval)}
	if refusal.Status != http.StatusConflict {
		return "", refusal
	}
	// For another root of the same size, the protocol demands no size in the answer.
	if refusal.Size, err = parseSize(strings.TrimSpace(string(body))); err != nil && r.old != s.checkpoint.Size {
		return "", errNoSize
	} else if err != nil {
		refusal.Size = r.old
	}
	return "", refusal
}
