package transport

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"golang.org/x/time/rate"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

// Fixed limits of the server. Operators can change those in [Limits].
const (
	maxBatchLines  = 1024
	maxBatchBytes  = 4 << 20
	maxHeaderBytes = 16 << 10
	maxTokenBytes  = 2 << 10
	maxAddresses   = 16_384      // addresses with a budget of their own
	sweepEvery     = time.Second // minimum time between two searches for idle addresses
	maxWait        = 30 * time.Second
	maxEventBytes  = 64 << 10 // bytes of events written at a time
	maxScanned     = 1024     // leaves that a stream reads in one turn
)

// Limits are the limits that an operator may change. A zero field means its default.
type Limits struct {
	Connections           int     // open connections in total; default 2,048
	ConnectionsPerAddress int     // open connections from one address; default 256
	ChecksPerSecond       float64 // signature checks per second for one address; default 5,000
	ChecksBurst           int     // signature checks that one address can accumulate; default 10,000
	Streams               int     // streams of events in total; default 256
	StreamsPerAddress     int     // streams of events to one address; default 64
}

func (l Limits) withDefaults() Limits {
	return Limits{
		Connections: cmp.Or(l.Connections, 2048), ConnectionsPerAddress: cmp.Or(l.ConnectionsPerAddress, 256),
		ChecksPerSecond: cmp.Or(l.ChecksPerSecond, 5000), ChecksBurst: cmp.Or(l.ChecksBurst, 10_000),
		Streams: cmp.Or(l.Streams, 256), StreamsPerAddress: cmp.Or(l.StreamsPerAddress, 64),
	}
}

// Check reports a limit that [New] would refuse.
func (l Limits) Check() error {
	l = l.withDefaults()
	switch {
	case l.ChecksBurst < maxBatchLines:
		return fmt.Errorf("the burst limit of an address must allow at least one batch: it is %d, the minimum is %d", l.ChecksBurst, maxBatchLines)
	case l.ChecksPerSecond < 0:
		return errors.New("the checks per second must not be negative")
	case min(l.Connections, l.ConnectionsPerAddress, l.Streams, l.StreamsPerAddress) < 0:
		return errors.New("limits of connections and streams must not be negative")
	}
	return nil
}

// Prices in signature checks, by approximate processor time. The price of a request
// includes the check of its token or of its first signature.
const (
	requestPrice   = 1
	handshakePrice = 4
	bytesPerCheck  = 16 << 10 // of an answer
	parsedPerCheck = 4 << 10  // of the commands in a request
)

// An address without a proven key may use this much while such addresses have used up
// their common budget. It suffices to connect, and for a client's first reads side by side, of which one proves its key.
const (
	modestPerSecond = 1
	modestBurst     = 24
)

// strangersRate is the common rate of all addresses without a proven key, as a part of the
// rate of one address that has proven one.
const strangersRate = 1.0 / 5

// budgets limits the processor time that each address can use, so that one caller cannot
// exhaust the node. The unit is a signature check.
//
// All addresses that have not proven a key also share a budget, so that many strangers
// together cannot exhaust the node either.
type budgets struct {
	limit  rate.Limit
	burst  int
	proofs *proofs

	mu        sync.Mutex
	accounts  map[netip.Prefix]*account
	swept     time.Time // when idle addresses were last removed
	overflow  *account  // shared by all further addresses once accounts is full
	strangers *rate.Limiter
}

// account has the limiters of one address.
type account struct{ own, modest *rate.Limiter }

func newBudgets(limits Limits, p *proofs) *budgets {
	b := &budgets{limit: rate.Limit(limits.ChecksPerSecond), burst: limits.ChecksBurst, proofs: p, accounts: map[netip.Prefix]*account{}}
	b.overflow = b.newAccount()
	b.strangers = rate.NewLimiter(strangersRate*b.limit, b.burst)
	return b
}

func (b *budgets) newAccount() *account {
	return &account{own: rate.NewLimiter(b.limit, b.burst), modest: rate.NewLimiter(modestPerSecond, modestBurst)}
}

// budget is the remaining budget of an address after a request.
type budget struct {
	Limit     int           // the maximum
	Remaining int           // available now
	Reset     time.Duration // until the budget is full again
	Wait      time.Duration // until the refused request could succeed
	Shared    bool          // refused for lack of the budget of all addresses without a key
}

// take draws n checks from the address's budget. If it returns false, the request must be
// answered with RateLimited.
func (b *budgets) take(address netip.Prefix, n int, now time.Time) (budget, bool) {
	_, proven := b.proofs.principalOf(address, now)
	account := b.accountOf(address, proven, now)
	allowed := n == 0 || account.own.AllowN(now, n)
	tokens := account.own.TokensAt(now) // negative after owe
	left := budget{
		Limit:     b.burst,
		Remaining: max(int(tokens), 0),
		Reset:     secondsFor(float64(b.burst)-tokens, b.limit),
	}
	switch {
	case !allowed:
		left.Wait = secondsFor(float64(n)-tokens, b.limit)
	case n > 0 && !proven && !b.strangers.AllowN(now, n) && !account.modest.AllowN(now, n):
		left.Wait = max(secondsFor(float64(n)-b.strangers.TokensAt(now), b.strangers.Limit()), time.Second)
		left.Shared = true
		return left, false
	}
	return left, allowed
}

// owe draws n checks for work that is already done. The budget can become negative.
func (b *budgets) owe(address netip.Prefix, n int, now time.Time) {
	n = min(n, b.burst)
	_, proven := b.proofs.principalOf(address, now)
	b.accountOf(address, proven, now).own.ReserveN(now, n)
	if !proven {
		b.strangers.ReserveN(now, min(n, b.strangers.Burst()))
	}
}

// secondsFor is the time in which a budget gains that many checks, rounded up to whole
// seconds, the unit of the headers.
func secondsFor(checks float64, limit rate.Limit) time.Duration {
	return time.Duration(math.Ceil(max(checks, 0)/float64(limit))) * time.Second
}

// accountOf returns the account of an address. Addresses that have proven a key always get
// their own, so the table can exceed its limit by the number of those.
func (b *budgets) accountOf(address netip.Prefix, proven bool, now time.Time) *account {
	b.mu.Lock()
	defer b.mu.Unlock()
	if known, ok := b.accounts[address]; ok {
		return known
	}
	if len(b.accounts) >= maxAddresses && now.Sub(b.swept) >= sweepEvery {
		b.forgetIdle(now)
		b.swept = now
	}
	if len(b.accounts) >= maxAddresses && !proven {
		return b.overflow
	}
	fresh := b.newAccount()
	b.accounts[address] = fresh
	return fresh
}

// forgetIdle removes addresses with full budgets, since a new account would be equal. The
// caller holds mu.
func (b *budgets) forgetIdle(now time.Time) {
	for address, known := range b.accounts {
		if known.own.TokensAt(now) >= float64(b.burst) && known.modest.TokensAt(now) >= modestBurst {
			delete(b.accounts, address)
		}
	}
}

// headers returns the RateLimit fields of an answer.
func (b budget) headers() http.Header {
	h := http.Header{}
	h.Set("RateLimit-Limit", strconv.Itoa(b.Limit))
	h.Set("RateLimit-Remaining", strconv.Itoa(b.Remaining))
	h.Set("RateLimit-Reset", seconds(b.Reset))
	if b.Wait > 0 {
		h.Set("Retry-After", seconds(b.Wait))
	}
	return h
}

func seconds(d time.Duration) string {
	return strconv.FormatInt(int64(d/time.Second), 10)
}

// addressOf returns the unit to which limits apply: an IPv4 address, or the /64 prefix of
// an IPv6 address, since one caller usually controls a whole /64. All unreadable
// addresses share one unit.
func addressOf(remote string) netip.Prefix {
	host, _, err := net.SplitHostPort(remote)
	if err != nil {
		host = remote
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Prefix{}
	}
	ip = ip.Unmap().WithZone("")
	bits := 32
	if ip.Is6() {
		bits = 64
	}
	return netip.PrefixFrom(ip, bits).Masked()
}

// charge draws signature checks from an address's budget.
func (srv *Server) charge(address netip.Prefix, checks int, now time.Time) error {
	left, ok := srv.budgets.take(address, checks, now)
	if ok {
		return nil
	}
	return tooMany(address, left)
}

// tooMany refuses a request whose address has too little budget left.
func tooMany(address netip.Prefix, left budget) error {
	fields := []fsm.Field{{Name: "address", Value: address.String()}, {Name: "retry_after_s", Value: seconds(left.Wait)}}
	if left.Shared {
		fields = append(fields, fsm.Field{Name: "limit", Value: "all addresses that have not proven a key; send a token with the request"})
	}
	p := query.Problem(fsm.RateLimited, fields...)
	return huma.ErrorWithHeaders(p, left.headers())
}

// defaultRowCost is the approximate time to examine one row, as a fraction of a signature
// check.
const defaultRowCost = 1.0 / 128

// rowBudget is the budget of the address that a read comes from.
type rowBudget struct {
	srv     *Server
	address netip.Prefix
}

// ChargeRows implements rights.Budget.
func (b rowBudget) ChargeRows(rows int) error {
	return b.srv.charge(b.address, b.srv.price(rows), time.Now())
}

// OweRows implements rights.Budget.
func (b rowBudget) OweRows(rows int) { b.srv.budgets.owe(b.address, b.srv.price(rows), time.Now()) }

// OweParsed implements rights.Budget.
func (b rowBudget) OweParsed(bytes int) {
	b.srv.budgets.owe(b.address, bytes/parsedPerCheck, time.Now())
}

// price is the cost of examining that many rows, in signature checks. One read costs at most half of
// a full budget, so every read stays possible.
func (srv *Server) price(rows int) int {
	return int(min(float64(rows)*srv.rowCost, float64(srv.config.Limits.ChecksBurst/2)))
}

// defaultSignedBytes limits the payloads of the signed commands on one page of readings. A
// thousand commands of normal length fit.
const defaultSignedBytes = 1 << 20
