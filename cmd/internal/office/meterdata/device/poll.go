package device

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/internal/wait"
)

// poller requests a URL at a fixed pace. Each response is a message.
type poller struct {
	address *url.URL
	login   credentials
	every   time.Duration
	dialer  *dialer
	client  *http.Client
}

func newPoller(address *url.URL, login credentials, dialer *dialer, every time.Duration) *poller {
	return &poller{address: address, login: login, every: every, dialer: dialer, client: &http.Client{
		// Devices can keep only a few connections open.
		Transport: &http.Transport{DialContext: dialer.dial, DialTLSContext: dialer.dial, DisableKeepAlives: true},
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
		if err != nil {
			to.State(p.dialer.withAdvice(err))
			continue
		}
		to.State(nil)
		to.Message(Message{Payload: body})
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
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, statusError(response)
	}
	return io.ReadAll(io.LimitReader(response.Body, MaxMessage+1))
}

func statusError(response *http.Response) error {
	switch status := response.StatusCode; {
	case status == http.StatusUnauthorized && slices.ContainsFunc(response.Header.Values("WWW-Authenticate"), isDigest):
		return fmt.Errorf("HTTP status %d: the device asks for digest authentication, which the gateway lacks: pipe curl --digest | jq%s", status, recipe)
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return fmt.Errorf("HTTP status %d: check --credentials, which supports basic authentication and bearer tokens; for other logins, %s", status, urlPipe)
	case status == http.StatusUpgradeRequired:
		return fmt.Errorf("HTTP status %d: the URL needs another protocol, such as websockets: pipe a client for it%s", status, recipe)
	default:
		return fmt.Errorf("HTTP status %d instead of 200: check the URL; redirects are not followed", status)
	}
}

func isDigest(challenge string) bool { return strings.HasPrefix(strings.ToLower(challenge), "digest ") }
