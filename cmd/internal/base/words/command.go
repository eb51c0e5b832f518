package words

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Describer describes commands and journal leaves.
type Describer struct {
	// Genesis provides the names of the cluster and of its first members. It may be nil.
	Genesis *genesis.Signed
	// Money says how people write amounts, as a node answered. An asset in the genesis counts more.
	Money phrase.Money
	// Now is the reference for expressions such as "in 3 days".
	Now time.Time
	// Release is "e62c18a4" if the leaves are of that release, and otherwise "".
	Release string
	// Terminal writes numbers of blocks and epochs as durations. Without it, the text is that which programs read.
	Terminal bool
	// Verbose lists all meters of a batch instead of a summary.
	Verbose bool
	// Summary cuts a long description, unless Verbose is set.
	Summary bool
	// Threshold is the number of admins who must sign, Units has the unit of each market, and Waiting the commands
	// that wait for the admins' delay. A node has stated them, or they are empty.
	Threshold uint32
	Units     map[string]string
	Waiting   []api.WaitingCommand
	// Decimals has those of each dispute's meter, by [fsm.NumberKey], if a node has stated them.
	Decimals map[string]uint8
}

// ErrNoWords means that this program has no description for a command.
var ErrNoWords = errors.New("this release cannot explain the command, so it will not sign it")

// Command describes the command in an envelope: its effect, cluster, expiry and signers.
func (d Describer) Command(e envelope.Envelope) (string, error) {
	c, err := command.Parse(e)
	if err != nil {
		return "", err
	}
	said, err := d.Effect(e)
	if err != nil {
		return "", err
	}
	id := c.Identity()
	return d.whole(c.Name(), said, c, e) + fmt.Sprintf("  identity     %s (compare these digits on a second device)\n", ShortHash(id[:])), nil
}

// Commands describes several commands of one kind that differ only in what they do. id is a
// hash of all of them.
func (d Describer) Commands(list []envelope.Envelope, id []byte) (string, error) {
	c, err := command.Parse(list[0])
	if err != nil {
		return "", err
	}
	said, err := d.effects(list)
	if err != nil {
		return "", err
	}
	text := d.whole(c.Name()+", "+phrase.Count(uint64(len(list)), "command"), said, c, list...)
	return text + fmt.Sprintf("  identity     %s (of all together; compare these digits on a second device)\n", ShortHash(id)), nil
}

// effects describes each of several commands in a line, and meters in a summary.
func (d Describer) effects(list []envelope.Envelope) (lines []string, err error) {
	var meters []*fsm.RegisterMeters
	var changes []fsm.MeterChange
	var votes []*fsm.Attest
	for _, e := range list {
		c, err := command.Parse(e)
		if err != nil {
			return nil, err
		}
		said, err := d.Effect(e)
		if err != nil {
			return nil, err
		}
		switch b := c.Body().(type) {
		case *fsm.RegisterMeters:
			meters, lines = append(meters, b), append(lines, said...)
		case *fsm.SetMeters:
			changes = append(changes, b.Meters...)
		case *fsm.Attest:
			votes, lines = append(votes, b), append(lines, said...)
		case *fsm.SetAgreement, *fsm.SubmitReadings, *fsm.SetPrices, *fsm.AttestPrices:
			lines = append(lines, said...)
		default:
			lines = append(lines, strings.Join(said, " "))
		}
	}
	if len(changes) > 0 {
		return append(lines, d.setMeters(changes)...), nil
	}
	if len(meters) == len(list) && len(lines) > fewLines && !d.Verbose {
		return summarizeMeters(meters), nil
	}
	return append(d.allVotes(votes), lines...), nil
}

// allVotes sums up the votes of several commands on each market.
func (d Describer) allVotes(list []*fsm.Attest) (lines []string) {
	for _, group := range GroupBy(list, func(b *fsm.Attest) string { return b.Market }) {
		if len(group) == 1 || d.Genesis == nil {
			continue
		}
		var readings uint64
		var rejects []uint64
		for _, b := range group {
			readings, rejects = readings+Attested(b), append(rejects, b.Rejects...)
		}
		accepts := readings - min(readings, uint64(len(rejects)))
		lines = append(lines,
			fmt.Sprintf("Votes on %s of market %s in cluster %q: accepts %s.", phrase.Count(readings, "reading"), name(group[0].Market), d.Genesis.Name, phrase.Number(accepts)),
			"Rejects: "+cmp.Or(numbers(rejects, len(rejects)), "none")+".")
	}
	return lines
}

// summaryLines are left of the effects in a summary.
const summaryLines = 6

// whole writes the effects of commands below a title. It adds their consequences, and the cluster, order, lifetime and
// signers of the first one, which is c.
func (d Describer) whole(title string, effects []string, c *fsm.Command, list ...envelope.Envelope) string {
	if more := len(effects) - summaryLines; more > 0 && d.Summary && !d.Verbose {
		effects = append(effects[:summaryLines:summaryLines], "and "+phrase.Count(uint64(more), "more line"))
	}
	b := new(strings.Builder)
	b.WriteString(strings.Join(append([]string{title}, effects...), "\n  ") + "\n" + notes(list))
	cluster := command.ClusterOf(c)
	var era, order string
	var issued, expires int64
	if h := c.Header(); h != nil {
		era, issued, expires = h.Era, h.IssuedAt, h.ExpiresAt
		order = fmt.Sprintf("  order        lane %s, nonce %d; takes one signature", name(h.Lane), h.Nonce)
		if h.Signer != nil {
			order += ", by " + d.Signer(envelope.KeyID(*h.Signer))
		}
	} else {
		h := c.ThresholdHeader()
		era, issued, expires = h.Era, h.IssuedAt, h.ExpiresAt
		order = "  order        applied once, when enough admins have signed"
		if d.Threshold > 0 {
			order += fmt.Sprintf(" (%d are needed)", d.Threshold)
		} else if d.knows(cluster) {
			order += fmt.Sprintf(" (%d are needed by the genesis)", d.Genesis.AdminThreshold)
		}
	}
	called := ""
	if d.knows(cluster) {
		called = fmt.Sprintf("%q, ", d.Genesis.Name)
	} else if d.Genesis != nil {
		called = "NOT that of the given genesis, "
	}
	number, _, _ := strings.Cut(era, "-")
	fmt.Fprintf(b, "  cluster      %sid %x, era %s\n%s\n", called, cluster, name(number), order)
	fmt.Fprintf(b, "  issued       %s\n", Time(issued))
	fmt.Fprintf(b, "  valid until  %s (%s)\n", Time(expires), d.until(expires))
	for _, s := range list[0].Signatures {
		fmt.Fprintf(b, "  %s\n", d.signature(list[0], s))
	}
	return b.String()
}

func (d Describer) knows(cluster [16]byte) bool {
	return d.Genesis != nil && d.Genesis.Cluster == cluster
}

func (d Describer) until(ms int64) string {
	left := time.UnixMilli(ms).Sub(d.Now)
	if left < 0 {
		return "expired " + phrase.Duration((-left).Milliseconds()) + " ago"
	}
	return "in " + phrase.Duration(left.Milliseconds())
}

// signature describes a signature of a command. People sign because others did, and anybody
// can write a signature into a command file: it counts only if a key in the genesis verifies it.
func (d Describer) signature(e envelope.Envelope, s envelope.Signature) string {
	_, key := d.Owner(s.KeyID)
	problem := "the signature is wrong"
	switch {
	case d.Genesis == nil:
		problem = "no genesis was given"
	case key == nil:
		problem = "the genesis does not have this key"
	case ed25519.Verify(key, e.PAE(), s.Sig[:]):
		return "signed by    " + d.Signer(s.KeyID)
	}
	return fmt.Sprintf("claims to be signed by %s, not verified: %s", d.Signer(s.KeyID), problem)
}

// Signer describes a key, with its owner if the genesis names her.
func (d Describer) Signer(id envelope.KeyID) string {
	if p, key := d.Owner(id); key != nil {
		return fmt.Sprintf("%s %s, key %s", p.Role, phrase.Called(p.DisplayName, p.Principal), id)
	}
	return fmt.Sprintf("key %s", id)
}

// Owner returns the principal that has a key in the genesis, and the public key. The key is
// nil if the genesis does not have it.
func (d Describer) Owner(id envelope.KeyID) (genesis.Principal, ed25519.PublicKey) {
	if d.Genesis != nil {
		for _, p := range d.Genesis.Principals {
			for _, key := range p.Keys() {
				if envelope.KeyIDOf(key[:]) == id {
					return p, key[:]
				}
			}
		}
	}
	return genesis.Principal{}, nil
}

// Effect describes only what a command does, in sentences. Before anybody signs, show
// [Describer.Command].
func (d Describer) Effect(e envelope.Envelope) ([]string, error) {
	c, err := command.Parse(e)
	if err != nil {
		return nil, err
	}
	said, err := d.Body(c.Body())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.Name(), err)
	}
	return said, nil
}
