package readiness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/deploy/grafana"
)

// Dashboards has the answers of a Prometheus to the queries of the dashboards.
type Dashboards struct {
	URL     string
	Queries int      // queries; 0 if no Prometheus was given
	Failed  []string // panels whose query it refused, with the reason
	Quiet   []string // panels without a value: nothing of their kind has happened lately
	Nodes   int      // of which it has figures
	Why     string   // why it does not answer; empty if it does
}

const (
	prometheusTime    = 20 * time.Second
	prometheusQueries = 4        // at a time
	prometheusAnswer  = 16 << 20 // bytes
	ratePeriod        = "5m"     // several scrapes, also of a slow Prometheus
)

// QueryDashboards runs all queries of the dashboards.
func QueryDashboards(ctx context.Context, base string) Dashboards {
	ctx, cancel := context.WithTimeout(ctx, prometheusTime)
	defer cancel()
	queries := grafana.Queries(ratePeriod)
	out := Dashboards{URL: base, Queries: len(queries)}
	var mu sync.Mutex
	var running sync.WaitGroup
	places := make(chan struct{}, prometheusQueries)
	for _, q := range queries {
		running.Go(func() {
			places <- struct{}{}
			defer func() { <-places }()
			values, err := QueryPrometheus(ctx, base, q.Expr)
			mu.Lock()
			defer mu.Unlock()
			switch refused, is := errors.AsType[*queryError](err); {
			case is:
				out.Failed = append(out.Failed, q.Panel+" ("+refused.text+")")
			case err != nil:
				out.Why = words.Reason(err)
			case values == 0:
				out.Quiet = append(out.Quiet, "\""+q.Panel+"\"")
			}
		})
	}
	running.Wait()
	var err error
	if out.Nodes, err = QueryPrometheus(ctx, base, "tallyvault_build_info"); err != nil {
		out.Why = words.Reason(err)
	}
	return out
}

// queryError is the reason for which Prometheus refuses a query.
type queryError struct{ text string }

func (e *queryError) Error() string { return e.text }

// QueryPrometheus evaluates an expression now, and returns the number of its values that are numbers.
func QueryPrometheus(ctx context.Context, base, expr string) (values int, err error) {
	address := strings.TrimSuffix(base, "/") + "/api/v1/query?query=" + url.QueryEscape(expr)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var answer struct {
		Status, Error string
		Data          struct{ Result []struct{ Value [2]any } }
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, prometheusAnswer)).Decode(&answer); err != nil || answer.Status == "" {
		return 0, fmt.Errorf("%s is not the address of a Prometheus: it answers %s", base, response.Status)
	}
	if answer.Error != "" {
		return 0, &queryError{answer.Error}
	}
	for _, series := range answer.Data.Result {
		if series.Value[1] != "NaN" {
			values++
		}
	}
	return values, nil
}

func dashboardsAnswer(s *Snapshot) Verdict {
	d := s.Dashboards
	if d.Queries == 0 {
		return gateStep(s, "dashboards").withReason("To ask your own Prometheus, give --prometheus URL.")
	}
	if d.Why != "" {
		return grey("Prometheus does not answer: " + plain(d.Why) + ".")
	}
	figure := fmt.Sprintf("%d of %d queries answered", d.Queries-len(d.Failed), d.Queries)
	if d.Nodes < s.committee() {
		figure += fmt.Sprintf(", with figures of %d of %d nodes", d.Nodes, s.committee())
	}
	switch {
	case len(d.Failed) > 0:
		return red(figure, "Prometheus refuses "+firstNames(d.Failed)+".")
	case d.Nodes == 0:
		return red("no figures", "Prometheus reaches no node: correct its targets.")
	case len(d.Quiet) == d.Queries:
		return red("no figures", "Every panel is empty, although Prometheus reaches the nodes. Try again after 5 minutes; then look at one of its queries.")
	case len(d.Quiet) > 0:
		return green(figure, "Nothing has happened lately that these panels show: "+firstNames(d.Quiet)+".")
	}
	return green(figure, "")
}
