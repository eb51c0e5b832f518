package device

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/tallyvault/tallyvault/internal/wait"
)

// poller requests a URL at a fixed pace. Each response is a message.
type poller struct {
	address *url.URL
	login   credentials
	every   time.Duration
	client  *http.Client
}

func newPoller(address *url.URL, login credentials, secure *tls.Config, every time.Duration) *poller {
	return &poller{address: address, login: login, every: every, client: &http.Client{
		// Devices are on the local network, and can keep only a few connections open.
		Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true},
		// A redirect could lead the credentials to another server, or return the counter of another device.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       requestTimeout,
	}}
}

// String omits the query, in which some devices expect a password.
func (p *poller) String() string {
	return (&url.URL{Scheme: p.address.Scheme, Host: p.address.Host, Path: p.address.Path}).String()
}

func (p *poller) Run(ctx context.Context, to Receiver) error {
	for range wait.Ticks(ctx, p.every) {
		body, err := p.get(ctx)
		if ctx.Err() != nil {
			break
		}
		to.State(err)
		if err == nil {
			to.Message(Message{Payload: body})
		}
	}
	return nil
}

func (p *poller) get(ctx context.Context) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.address.String(), nil)
	if err != nil {
		return nil, errAddress
	}
	request.Header.Set("Cache-Control", "no-cache")
	if p.login.token != "" {
		request.Header.Set("Authorization", "Bearer "+p.login.token)
	} else if p.login != (credentials{}) {
		request.SetBasicAuth(p.login.user, p.login.password)
	}
	response, err := p.client.Do(request)
	if failure, is := errors.AsType[*url.Error](err); is {
		err = failure.Err // without the URL
	}
	if err != nil {
		return nil, withTLSAdvice(err)
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return io.ReadAll(io.LimitReader(response.Body, MaxMessage+1))
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("HTTP status %d: check --credentials, which supports basic authentication and bearer tokens", response.StatusCode)
	default:
		return nil, fmt.Errorf("HTTP status %d instead of 200: check the URL; redirects are not followed", response.StatusCode)
	}
}
