package claim

import (
	"context"
	"fmt"
	"net/url"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A run is one verb with its connection. Each of its reads has the whole --timeout.
type run struct {
	c    *cli.Context
	node *client.Client
	// money is read beside the verb's first reads, and is known when any of them has returned.
	money      phrase.Money
	awaitMoney func() error

	sent sentClaims // filled by [run.send]
}

func connected(work func(*run) error) cli.ActionFunc {
	return shell.Connected(func(_ context.Context, c *cli.Context, node *client.Client) error {
		r := &run{c: c, node: node}
		r.awaitMoney = sync.OnceValue(func() (err error) {
			ctx, cancel := r.step()
			defer cancel()
			r.money, err = shell.ClusterMoney(ctx, c, node)
			return err
		})
		return work(r)
	})
}

// connectedToAll is connected for a verb that compares the responses of two nodes, or posts to all.
func connectedToAll(work func(*run) error) cli.ActionFunc {
	return connected(func(r *run) error {
		ctx, cancel := context.WithCancel(r.c.Context)
		defer cancel()
		r.node.Connect(ctx)
		return work(r)
	})
}

func (r *run) files() userfiles.Store { return shell.Files(r.c) }

func (r *run) step() (context.Context, context.CancelFunc) {
	return shell.TimeLimit(r.c.Context, r.c)
}

// together is [narrow.All] for steps that have their own time limits.
func together(steps ...func() error) error {
	reads := words.Each(steps, func(step func() error) func(context.Context) error {
		return func(context.Context) error { return step() }
	})
	return narrow.All(context.Background(), reads...)
}

// fetch calls a function that makes requests, within the time limit.
func fetch[T any](r *run, request func(context.Context) (T, error)) (result T, err error) {
	ctx, cancel := r.step()
	defer cancel()
	err = together(r.awaitMoney, func() (err error) {
		result, err = request(ctx)
		return err
	})
	return result, err
}

func read[T any](r *run, route api.Route[T], query url.Values) (T, error) {
	return fetch(r, func(ctx context.Context) (T, error) { return client.Read(ctx, r.node, route, query) })
}

func readAll[P api.Paged[T], T any](r *run, route api.Route[P], query url.Values) ([]T, error) {
	return fetch(r, func(ctx context.Context) ([]T, error) { return client.ReadAll(ctx, r.node, route, query) })
}

// readSome returns the items of a list that some filters select. An older node returns all.
func readSome[P api.Paged[T], T any](r *run, route api.Route[P], query url.Values, filters ...url.Values) ([]T, error) {
	return fetch(r, func(ctx context.Context) ([]T, error) { return narrow.List(ctx, r.node, route, query, filters...) })
}

// readEach calls a function that reads for all keys side by side, and returns the results in their order.
func readEach[K, T any](r *run, keys []K, readOne func(K) (T, error)) ([]T, error) {
	return narrow.Each(r.c.Context, keys, func(_ context.Context, key K) (T, error) { return readOne(key) })
}

// signer returns the owner of --key, who must have a role. The verb's first reads run beside that one.
func (r *run) signer(role, task string, reads ...func() error) (principal string, err error) {
	check := func() error {
		key, err := fetch(r, func(ctx context.Context) (api.Key, error) { return shell.KeyOwner(ctx, r.c, r.node) })
		if err == nil && key.Role != role {
			err = fmt.Errorf("this is the key of %s %s, and only the %s %s", key.Role, key.Principal, role, task)
			return shell.WithAdvice(err, "Pass that key with --key. Nothing was signed.")
		}
		principal = key.Principal
		return err
	}
	err = together(append([]func() error{check}, reads...)...)
	return principal, err
}

// sender is signer for a verb that sends a sequence. It also reads what that will need, which then costs no round trip.
func (r *run) sender(role, task string, reads ...func() error) (principal string, err error) {
	key, err := shell.ReadKey(r.c, r.c.String("key"))
	if err != nil {
		return "", err
	}
	nonce := signing.NonceAhead(r.c, r.node, key.ID(), "")
	rules := func(ctx context.Context) { _, _ = review.ReadAdminRules(ctx, r.node) }
	return r.signer(role, task, append(reads, r.early(nonce), r.early(rules))...)
}

// early returns a step that only fills the run's memory of reads. The read that needs the result reports a failure.
func (r *run) early(read func(context.Context)) func() error {
	return func() error {
		ctx, cancel := r.step()
		defer cancel()
		read(shell.ShareReads(ctx, r.c))
		return nil
	}
}
