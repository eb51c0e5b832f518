package words

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Next steps that several causes share.
const (
	nextNode     = "Check that the node is running, and its address. On its machine, tallyvault node doctor --dir DIR finds the fault."
	nextAddress  = "Use the address of the node's API: tallyvault genesis verify FILE lists them."
	nextNetwork  = "Check the network of this machine, and firewalls on the way."
	nextAgain    = "Run the same command again."
	nextPath     = "Check the path."
	nextOldSeats = "Get the file of the new era from an operator, add it with tallyvault genesis follow --genesis FILE --era FILE, " +
		"and restart running programs (runbooks/recover-committee.md#the-backup-is-older-than-a-change-of-the-committee)."
	nextLink     = "Run the same command again on a faster link, or when less else uses this one."
	nextOpensTLS = "Ask who runs that proxy, in this network or in front of the node, to pass TLS through for this address."
	nextRate     = "Run the same command again in a minute, or with a longer --timeout."
)

// NextVia is the next step for a program that reaches none of the members that it knows.
const NextVia = "If all known nodes were replaced, pass the address of one current node once, with --via URL."

// A knownError has the words for some errors, and their next step.
type knownError struct {
	match      func(err error) bool
	text, next string
}

// reasons translates errors of the system and of libraries. The first row that matches
// counts. The text follows the name of a file or the address of a machine.
var reasons = []knownError{
	{as[*api.OtherClusterError], "this node belongs to another cluster than the genesis", "Pass --genesis with the file of the cluster at that address, or use --api with another address."},
	{is(client.ErrOldSeats), "it is of a new era that omits a change of the committee which this client has seen", nextOldSeats},
	{is(client.ErrTLSOpened), "its certificate is not the one that the node has signed, so a proxy or a scanner on the way opens TLS", nextOpensTLS},
	{limitsRate, "it limits the rate of requests from this key or address (RateLimited)", nextRate},
	{is(http.ErrSchemeMismatch), "it speaks http and not https, so it is not the API of a node", nextAddress},
	{asksForCertificate, "it is the port at which nodes talk to each other, not the API", nextAddress},
	{as[tls.RecordHeaderError], "it does not speak TLS, so it is not the API of a node", nextAddress},
	{notInForce, "its certificate has expired or is not valid yet", "Compare the clocks of both machines. If they agree, the node's operator must renew the certificate."},
	{as[x509.UnknownAuthorityError], "its certificate is from an authority that this machine does not trust", "Pass --genesis FILE: then the keys in the genesis prove the node."},
	{as[x509.HostnameError], "its certificate is for another name", "Use the name in the certificate, or pass --genesis FILE: then the keys in the genesis prove the node."},
	{noSuchHost, "no machine has this name", "Check the spelling of the name, and the DNS settings of this machine."},
	{as[*net.DNSError], "the name could not be looked up, because no DNS server responded", nextNetwork},
	{is(syscall.ECONNREFUSED), "nothing listens at this address", nextNode},
	{is(syscall.EHOSTUNREACH, syscall.ENETUNREACH), "there is no route to this address", nextNetwork},
	{is(syscall.EADDRINUSE), "another program uses this address already", "If this node is running already, use that one. Otherwise " + listPorts + " shows the program; stop it, or choose another address."},
	{is(syscall.EADDRNOTAVAIL), "this machine does not have this address", "Listen at an address of this machine, or at 0.0.0.0 for all of them."},
	{is(syscall.ENOSPC, syscall.EDQUOT), "the disk is full", "Free some space there, then run the same command again."},
	{is(syscall.EROFS), "the file system is mounted read-only", "Name a place that can be written to, or mount it again for writing."},
	{is(syscall.EISDIR), "this is a directory, not a file", nextPath},
	{is(syscall.ENOTDIR), "a part of the path is a file, not a directory", nextPath},
	{is(syscall.EMFILE, syscall.ENFILE), "too many files are open", "Raise the limit for open files (ulimit -n, or LimitNOFILE in the systemd unit)."},
	{is(fs.ErrNotExist), "no such file or directory", nextPath},
	{mayNotListen, "this user may not listen at this port", "Use a port from 1024 on. For a lower one, write CapabilityBoundingSet=CAP_NET_BIND_SERVICE and AmbientCapabilities=CAP_NET_BIND_SERVICE in the systemd unit."},
	{is(fs.ErrPermission), "this user has no permission for it", nextPermission},
	{is(syscall.ECONNRESET, syscall.EPIPE, io.ErrUnexpectedEOF, io.EOF), "the connection ended before the response was complete", nextAgain},
	{tooSlow, fmt.Sprintf("the transfer stayed below the minimum throughput of %d kbit/s", transfer.ClientRate*8/1000), nextLink},
	{is(context.DeadlineExceeded, os.ErrDeadlineExceeded, syscall.ETIMEDOUT), "it did not respond in time", nextNode + " A longer --timeout helps if it is only slow."},
	{timedOut, "it did not respond in time", nextNode + " A longer --timeout helps if it is only slow."},
}

func is(targets ...error) func(error) bool {
	return func(err error) bool {
		return slices.ContainsFunc(targets, func(t error) bool { return isSame(err, t) })
	}
}

func as[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// certificateRequired is the TLS alert of a server that accepts only clients with a certificate.
const certificateRequired = tls.AlertError(116)

func asksForCertificate(err error) bool {
	alert, ok := errors.AsType[tls.AlertError](err)
	return ok && alert == certificateRequired || err != nil && strings.Contains(err.Error(), certificateRequired.Error())
}

func notInForce(err error) bool {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	return ok && invalid.Reason == x509.Expired
}

// mayNotListen matches refusals by the system to open a port for incoming connections.
func mayNotListen(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "listen" && errors.Is(err, fs.ErrPermission)
}

func noSuchHost(err error) bool {
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

func tooSlow(err error) bool {
	stall, ok := errors.AsType[*transfer.StallError](err)
	return ok && !stall.Silent
}

func timedOut(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}

// Cause returns the text of an error without the words of libraries, and the next step if it is
// known.
func Cause(err error) (text, next string) {
	text = err.Error()
	visit(err, func(e error) bool {
		plain, step, ok := plainText(e)
		if !ok {
			return false
		}
		text = strings.Replace(text, e.Error(), plain, 1)
		if subject, _, named := strings.Cut(plain, ": "); named { // the caller may have named it, too
			text = strings.Replace(text, subject+": "+subject+": ", subject+": ", 1)
		}
		if next == "" {
			next = step
		}
		return true
	})
	if problem, ok := errors.AsType[client.NodeErrors](err); ok && slices.ContainsFunc(problem, func(n *client.NodeError) bool { return limitsRate(n) }) {
		text, next = strings.Replace(text, client.ErrUnavailable.Error(), "the rate limit lasted longer than this command waits", 1), nextRate
	}
	return withoutParserWords(text), next
}

func limitsRate(err error) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && p.Code == string(fsm.RateLimited)
}

// visit calls f for an error and those that it wraps, until f returns true.
func visit(err error, f func(error) bool) {
	if err == nil || f(err) {
		return
	}
	switch e := err.(type) { //nolint:errorlint // this walks over the tree that errors.As would search
	case interface{ Unwrap() error }:
		visit(e.Unwrap(), f)
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			visit(inner, f)
		}
	}
}

// plainText translates one error, whose whole text it replaces.
func plainText(err error) (text, next string, ok bool) {
	subject, inner := "", err
	switch e := err.(type) { //nolint:errorlint // visit unwraps
	case *limited.TooLargeError:
		return e.Error(), "Check that it is the right file, and not corrupt. docs/limits.md has the limits.", true
	case *proxy.Error:
	case *client.NoMemberError:
		text, next := noMemberText(e)
		return text, next, true
	case client.NodeErrors:
		return nodesText(e)
	case *client.NodeError:
		return nodesText(client.NodeErrors{e})
	case *url.Error:
		if u, err := url.Parse(e.URL); err == nil {
			subject = u.Host
		}
		inner = e.Err
	case *net.OpError:
		if e.Addr != nil {
			subject = e.Addr.String()
		}
	case *fs.PathError:
		subject = e.Path
	case *os.LinkError:
		subject = e.New
	case *os.SyscallError, syscall.Errno:
	case *strconv.NumError:
		return fmt.Sprintf("%q is not a number in the permitted range", e.Num), "", true
	case *time.ParseError:
		return fmt.Sprintf("%q is not a time such as 2025-10-09T12:15:00Z", e.Value), "", true
	default:
		switch err { //nolint:errorlint // visit unwraps
		case context.DeadlineExceeded:
			return "the time limit was reached", "Run the same command again, with a longer --timeout.", true
		case io.EOF, io.ErrUnexpectedEOF:
			return "the input ends early", "", true
		}
		return "", "", false
	}
	reason, next, ok := reasonFor(inner)
	if subject != "" {
		reason = subject + ": " + reason
	}
	return reason, next, ok
}

// noMemberText returns why a program reaches none of the members that it knows, and the next step.
func noMemberText(e *client.NoMemberError) (text, next string) {
	text, next = Cause(e.Err)
	switch {
	case errors.Is(e, client.ErrOldSeats):
		return text, nextOldSeats
	case errors.Is(e, client.ErrOtherCommittee), errors.Is(e, client.ErrTwoEras):
		return text, "Only people can decide this. Follow the runbook that the message names."
	case IsOnTheWay(e):
		return text, next
	case e.Via:
		return text, "Check that --via is the API address of a current node of this cluster."
	}
	return text, strings.TrimSpace(next + " " + NextVia)
}

func reasonFor(err error) (text, next string, ok bool) {
	if through, is := errors.AsType[*proxy.Error](err); is {
		text, next = proxyText(through)
		return text, next, true
	}
	for _, r := range slices.Concat(systemReasons, reasons) {
		if r.match(err) {
			return r.text, r.next, true
		}
	}
	return "", "", false
}

// Reason returns why one node gave no usable answer, without its address.
func Reason(err error) string {
	if node, ok := errors.AsType[*client.NodeError](err); ok {
		err = node.Err
	}
	text, _, ok := reasonFor(err)
	if !ok {
		text, _ = Cause(err)
	}
	return text
}

// nodesText lists the nodes, those with the same reason together.
func nodesText(nodes client.NodeErrors) (text, next string, ok bool) {
	var order []string
	same := map[string][]string{}
	for _, n := range nodes {
		reason, step, known := reasonFor(n.Err)
		if !known {
			reason, step = Cause(n.Err)
		}
		if next == "" {
			next = step
		}
		if same[reason] == nil {
			order = append(order, reason)
		}
		same[reason] = append(same[reason], n.URL)
	}
	for i, reason := range order {
		order[i] = strings.Join(same[reason], ", ") + ": " + reason
	}
	return strings.Join(order, "; "), next, true
}

// Forms of texts from parsers, which other errors contain.
var (
	jsonAt    = lazyregexp.New(`(?:not valid JSON: )?jsontext: [^\n]*? after offset (\d+)`)
	jsonType  = lazyregexp.New(`(?:cannot|unable to) unmarshal (?:JSON )?(?:\w+ )?into Go \S+ `)
	libraries = lazyregexp.New(`(^|\s)(?:jsontext|json|encoding/hex|strconv\.\w+|x509|tls|http|net/http): `)
)

func withoutParserWords(text string) string {
	text = jsonType.ReplaceAllString(text, "")
	return libraries.ReplaceAllString(jsonAt.ReplaceAllString(text, "not valid JSON after byte $1"), "$1")
}
