package doctor

import (
	"context"
	"net"
	"net/http"
	"strings"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/transport/api"
)

// own checks the ports of a node that is down, or reports what a running node says about itself.
func (e *examination) own(ctx context.Context, sockets []Socket) {
	address := e.self.APIAddress
	// Only the conditions name a node that is not a member in its own state yet.
	var found api.Conditions
	_, err := getJSON(ctx, address, string(api.GetConditions), &found)
	seen, visitErr := visit(ctx, address)
	isMember := visitErr == nil && seen.this().Node == e.self.Name
	answers := isMember || err == nil && found.Node == e.self.Name
	if answers && !e.Running {
		e.Running = cluster.InUse(e.config.Dir) // it may have started just now
	}
	switch {
	case !answers && !e.Running:
		e.free(sockets)
		return
	case !e.Running:
		e.RunsElsewhere = true
		e.bad(Fail, "api port", "run the doctor on the directory of that process; never start a copy, because the node would forget its votes and signatures",
			"a process answers as %s at %s, but does not use this directory: it is a copy, or its files were replaced while the node ran", e.self.Name, address)
		return
	case answers:
		e.ok("api port", "%s answers as %s", address, e.self.Name)
	case words.IsOnTheWay(err):
		e.bad(Fail, "api port", unreachedAdvice(err), "the node is running, but this machine cannot ask it at %s: %s", address, why(err, address))
	default:
		e.bad(Fail, "api port", silentAdvice(err, movedAdvice(e.self.Name)+"; clients can use --api"),
			"the node is running, but does not answer at %s, where clients expect it", address)
	}
	if isMember {
		e.certificate(e.self.Name, seen)
		e.status(ctx, api.Node{Node: e.self.Name, APIAddress: address})
	}
	e.readiness(ctx)
	if err == nil && answers {
		e.conditions(found.Conditions)
	} else {
		e.bad(Warn, notChecked, "read the node's log, and run \"tallyvault status\"", "the node's conditions, because its API does not return them")
	}
}

// conditions reports the conditions of this node. Those of other nodes and of the committee belong to the status.
func (e *examination) conditions(all []api.Condition) {
	for _, c := range all {
		if c.Object != e.self.Name {
			continue
		}
		state := Warn
		if c.Severity == api.Critical {
			state = Fail
		}
		e.bad(state, c.Condition, "see "+c.Runbook, "%s", c.Sentence)
	}
}

// readiness reports whether the running node is ready, from its status or else from its ops port, which needs no key.
func (e *examination) readiness(ctx context.Context) {
	const check = "ready"
	notReady := func(reasons string) {
		e.bad(Fail, check, "after a start, run the doctor again in a minute; otherwise see the other findings and the node's log",
			"the node is not ready: %s", reasons)
	}
	if s := e.ownStatus; s != nil {
		if s.Ready {
			e.ok(check, "the node is ready")
		} else {
			notReady(strings.Join(s.Reasons, "; "))
		}
		return
	}
	address, known := dialAddress(e.config.OpsAddress)
	if !known {
		e.bad(Warn, notChecked, "add the node's --config or --ops-addr, or --key", "whether the node is ready, because its ops address is unknown")
		return
	}
	const do = "give the --ops-addr with which the node runs"
	r, err := get(ctx, "http://"+address+"/readyz")
	text := strings.TrimSpace(string(r.body))
	switch reasons, refuses := strings.CutPrefix(text, "not ready: "); {
	case err != nil:
		e.bad(Warn, check, do, "unknown: %s cannot be reached: %s", address, why(err, address))
	case r.code == http.StatusOK && text == "ready":
		e.ok(check, "the node is ready")
	case refuses:
		notReady(reasons)
	default:
		e.bad(Warn, check, do, "unknown: %s does not answer like the ops port of a node", address)
	}
}

// dialAddress returns the address at which this machine reaches a listener. It is unknown if the system chose the port.
func dialAddress(listen string) (address string, known bool) {
	host, port, err := net.SplitHostPort(listen)
	if err != nil || port == "0" || port == "" {
		return "", false
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, port), true
}
