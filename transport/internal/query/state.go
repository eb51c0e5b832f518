package query

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// Node is the part of a node that reads call.
type Node interface {
	rights.Node
	FinalSize() uint64
	Bundle(ctx context.Context, leaves []uint64) (cluster.Bundle, error)
	SoonWitnessed(ctx context.Context, size uint64) (cluster.Published, error)
	SealClaim(s *claim.Seal) (claim.Signed, error)
	ReadingCommand(market string, number uint64, previous *fsm.Outcome) (*fsm.Command, *fsm.Outcome, error)
	ReadingFrames(market string, numbers []uint64, yield func(first int, frame []byte) bool) error
	Economy(ctx context.Context, view *fsm.View) (*cluster.Economy, error)
	Statements(ctx context.Context, entry uint64, read func(*statements.Reader) error) error
}

// State is the source of one read: a view, the journal behind it, and the budget of the request.
type State struct {
	*fsm.View
	rights.Budget
	FinalSize   uint64 // size of the final journal when the view was taken
	Node        Node
	Watcher     *conditions.Watcher
	SignedBytes int // limit of the signed commands on one page of readings
}

// Facts returns the part of an answer that states its position in the log.
func (s State) Facts() api.Facts {
	return api.Facts{Index: api.Uint64(s.Number()), Final: s.AllFinal()}
}

// AllFinal reports whether the published checkpoint covers all commands and receipts.
func (s State) AllFinal() bool { return s.IsFinal(s.FinalSize) }

// Freshness selects how new the state must be from which a read is answered.
type Freshness struct {
	Consistency string `query:"consistency" enum:"stale,default,linearizable" default:"default" doc:"stale: the state of this node. default: at least what the leader had applied when the request came. linearizable: the leader also confirms its leadership first."`
	MinIndex    uint64 `query:"min_index" doc:"wait until this node has applied this log entry"`
}

// Caller is the sender of a request. The server derives the [rights.Reader] from it.
type Caller struct {
	Authorization string `header:"Authorization" hidden:"true"`
	Remote        string // host and port
}

// Resolve implements huma.Resolver.
func (c *Caller) Resolve(ctx huma.Context) []error {
	c.Remote = ctx.RemoteAddr()
	return nil
}

// Input has the parameters of every read. The input of a read with further ones embeds it.
type Input struct {
	Freshness
	Caller
}

// Common returns the parameters of every read.
func (in *Input) Common() Input { return *in }

// PageInput selects one page of a list.
type PageInput struct {
	After string `query:"after" maxLength:"160" doc:"next from the previous page; absent for the first page"`
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"maximum number of items in the response"`
}

// ListInput is the common input of all lists.
type ListInput struct {
	Input
	PageInput
}

// MeterFilter selects meters by id. Its limit is that of a request line at common reverse proxies.
type MeterFilter struct {
	Meters string `query:"meters" maxLength:"8000" doc:"only these meters: ids, separated by commas. Unknown ones are skipped" example:"roof-1,roof-2"`
}

// ids returns the selected ids in order, each once.
func (f MeterFilter) ids() []string {
	return slices.Compact(slices.Sorted(strings.SplitSeq(f.Meters, ",")))
}

// SearchedCommands limits a search through the journal to the newest commands or disputes.
const SearchedCommands = 10_000

// RowsPerText is the cost, in rows, of reading a leaf of the journal.
const RowsPerText = 16

// Decimal writes a number as the API does.
func Decimal(n uint64) string { return strconv.FormatUint(n, 10) }

// list fills one page of a list.
type list[T any] struct {
	page    *api.Page
	items   *[]T
	left    int
	last    string // position of the last row taken
	skipped int
}

// listOf begins an empty page in an answer.
func listOf[T any](s State, page *api.Page, items *[]T, limit int) *list[T] {
	*page, *items = api.Page{Facts: s.Facts()}, []T{}
	return &list[T]{page: page, items: items, left: limit}
}

// take reserves room for the row at a position. If the page is full, it sets the position of the
// next page to the last row taken and returns false.
func (l *list[T]) take(position string) bool {
	if l.left == 0 {
		l.page.Next = l.last
		return false
	}
	l.left, l.last = l.left-1, position
	return true
}

// add appends an item, and returns false if the page was full.
func (l *list[T]) add(position string, item T) bool {
	room := l.take(position)
	if room {
		*l.items = append(*l.items, item)
	}
	return room
}

// skip counts a row that is left out, and returns true so that the walk continues.
func (l *list[T]) skip() bool {
	l.skipped++
	return true
}

// NumberedInput selects a numbered object of a market.
type NumberedInput struct {
	Input
	Market string `path:"market" maxLength:"64"`
	Number string `path:"number" maxLength:"20" pattern:"^[1-9][0-9]*$"`
}

func (in *NumberedInput) number() uint64 { return ParseNumber(in.Number) }

func (in *NumberedInput) key() string { return fsm.NumberKey(in.Market, in.number()) }

// ParseNumber returns 0, which no object has, for an invalid number.
func ParseNumber(digits string) uint64 {
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		return 0
	}
	return n
}
