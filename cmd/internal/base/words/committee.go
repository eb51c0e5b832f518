package words

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// resizeEffect is the last sentence about a change of the committee's size.
const resizeEffect = "It takes effect once all nodes of the new committee, and enough of the old one, have cosigned the same checkpoint."

func addNodes(b *fsm.AddNodes) []string {
	lines := []string{fmt.Sprintf("Adds %s to the committee.", phrase.Count(uint64(len(b.Nodes)), "node"))}
	for _, n := range b.Nodes {
		lines = append(lines, newcomer(n)...)
	}
	return append(lines, faultyAfter(b.Faulty), resizeEffect)
}

// faultyAfter describes the f of a committee with another size.
func faultyAfter(faulty *uint32) string {
	switch {
	case faulty == nil:
		return "The tolerance of Byzantine nodes, f, stays as it is."
	case *faulty == 0:
		return "From then on, NO node may lie: a single dishonest one can stop the others, or replace accepted commands."
	}
	return fmt.Sprintf("From then on, f is %d. %s", *faulty, genesis.DescribeFaulty(*faulty))
}

// newcomer describes a node that joins. It shows the new keys, which an admin compares with the
// operator before signing.
func newcomer(b fsm.Newcomer) []string {
	var lines []string
	n, err := b.Node.Open()
	if err != nil {
		return append(lines, fmt.Sprintf("The node file of the new node is not valid (%+q): the cluster would refuse this command.", err))
	}
	// Names and addresses in a valid node file are plain ASCII without spaces.
	if n.DisplayName != "" {
		lines = append(lines, fmt.Sprintf("People read the name %+q beside its id. Check that it is really theirs.", n.DisplayName))
	}
	return append(lines,
		fmt.Sprintf("The new node is %s. Compare its keys with its operator:", n.Name),
		fmt.Sprintf("  node key     %x", n.NodeKey),
		fmt.Sprintf("  cosigner key %x", n.CosignerKey),
		fmt.Sprintf("  sealing key  %x", n.SealingKey),
		fmt.Sprintf("  recovery key %x", n.RecoveryKey),
		fmt.Sprintf("  peers at     %s", n.PeerAddress),
		fmt.Sprintf("  API at       %s", n.APIAddress),
		fmt.Sprintf("Gives it the journal's log key, encrypted for %s.", name(b.SealedLogKey.Node)))
}

func setWitnesses(b *fsm.SetWitnesses) []string {
	outside, err := b.Outside()
	if err != nil {
		return []string{fmt.Sprintf("Names outside witnesses that are not valid (%+q): the cluster would refuse this command.", err)}
	}
	n, required := len(outside.Witnesses), outside.Required
	if n == 0 {
		return []string{"Ends the witnessing: NO outside witness cosigns checkpoints any more. People who demand one get no new receipts that they accept."}
	}
	lines := []string{"Names the outside witnesses, in place of all earlier ones. The nodes send them checkpoints. Compare each key with its operator:"}
	for _, w := range outside.Witnesses { // valid keys and URLs are plain ASCII without spaces
		lines = append(lines, "  "+WitnessKey(w.VKey()), "    at "+w.URL)
	}
	if required == 0 {
		return append(lines, "None of them is required: receipts have their cosignatures if they come in time.")
	}
	lines = append(lines, fmt.Sprintf("%d of %d must cosign. While fewer do, nodes serve no new receipts; commands and payments go on.", required, n))
	if 2*required <= n {
		lines = append(lines, "This is not more than half: nodes that lie could have two histories cosigned by different witnesses.")
	}
	return lines
}

// WitnessKey returns a valid verifier key for people to compare. A long one is shown by its hash.
func WitnessKey(vkey string) string {
	w, err := proof.OutsideWitness(vkey, "https://")
	if err != nil || !w.IsMLDSA() {
		return vkey
	}
	return fmt.Sprintf("%s, ML-DSA-44; SHA-256 of the verifier key: %x", w.KeyName, sha256.Sum256([]byte(vkey)))
}

// policyChange describes the state of a change of the committee.
func policyChange(b *fsm.PolicyReceipt) []string {
	subject := fmt.Sprintf("node %s replaces %s", b.New, b.Old)
	switch {
	case b.Old == "":
		subject = strings.ReplaceAll(b.New, ",", " and ") + " join"
	case b.New == "":
		subject = strings.ReplaceAll(b.Old, ",", " and ") + " leave"
	}
	lines := []string{fmt.Sprintf("Change %d of the committee, %s: %s.", b.Change, subject, map[string]string{
		proof.PolicyPending:    "decided; waiting for a checkpoint cosigned by both committees",
		proof.PolicyEffective:  "in effect for all checkpoints that include this receipt",
		proof.PolicyCancelled:  "cancelled; nothing changes",
		proof.PolicySuperseded: "replaced by another change; nothing changes",
	}[b.Standing])}
	if t := b.Transition; t != nil {
		lines = append(lines, fmt.Sprintf("Both committees cosigned cut %d: %s leaves, root %s.", t.Cut, phrase.Number(t.Size), t.Root))
	}
	var committee []string
	for _, n := range b.Nodes {
		committee = append(committee, n.Node)
	}
	return append(lines, fmt.Sprintf("New committee: %d of %s must cosign. Policy %x, previously %x.", b.Cosigners, strings.Join(names(committee), ", "), b.Policy, b.Previous))
}
