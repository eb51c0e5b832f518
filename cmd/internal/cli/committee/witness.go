package committee

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func WitnessCommand() *cli.Command {
	return &cli.Command{
		Name:  "witness",
		Usage: "manage the external witnesses that cosign checkpoints",
		Description: `Two nodes of three can sign two histories. A witness cosigns only one of them, so a
receipt with its cosignature belongs to the one history that everybody sees. Any witness of
c2sp.org/tlog-witness will do, also a node of another cluster (runbooks/witnesses.md).`,
		Subcommands: []*cli.Command{witnessListCommand(), witnessSetCommand()},
	}
}

func witnessListCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list the witnesses, and the keys that their operators need",
		Description: `Shows one node's view: the cosignatures that it has, and its own failed requests. Choose another
node with --api. No key is needed.

   tallyvault witness list --genesis genesis.json`,
		Flags:  append([]cli.Flag{shell.JSONFlag()}, shell.ClusterFlags()...),
		Action: shell.Connected(witnessList),
	}
}

func witnessList(ctx context.Context, c *cli.Context, node *client.Client) error {
	list, err := client.Read(ctx, node, api.GetWitnesses, nil)
	if err != nil {
		return fmt.Errorf("requesting the witnesses: %w", err)
	}
	return shell.PrintProse(c, list, witnessesText(list))
}

func witnessesText(list api.Witnesses) string {
	var b strings.Builder
	origin, _, _ := strings.Cut(list.LogKey, "+")
	fmt.Fprintf(&b, "origin   %s\nlog key  %s\n\n", origin, list.LogKey)
	if len(list.Witnesses) == 0 {
		b.WriteString("The committee has named no outside witness: tallyvault witness set --help\n")
	} else {
		fmt.Fprintf(&b, "Receipts need %d of these %d witnesses. %s has %s final leaves.\n",
			list.Required, len(list.Witnesses), list.Node, phrase.Number(uint64(list.FinalSize)))
	}
	for _, w := range list.Witnesses {
		state := "has not cosigned yet, as far as the node knows"
		if w.Size > 0 {
			state = fmt.Sprintf("cosigned %s leaves at %s", phrase.Number(uint64(w.Size)), words.Time(w.At-w.At%1000))
		}
		if w.EveryMs > 0 {
			state += "; asked at most every " + phrase.Duration(w.EveryMs)
		}
		if w.Asks {
			state += ", now by " + list.Node
		}
		if w.Failure != "" {
			state += "; the last attempt FAILED: " + w.Failure
		}
		fmt.Fprintf(&b, "  %s: %s\n    --witness %s@%s\n", w.Name, state, w.Key, w.URL)
	}
	if s := list.AsWitness; s != nil {
		fmt.Fprintf(&b, "\n%s is a witness for other logs. Their admins name it with:\n    --witness %s@%s\n", list.Node, s.Key, s.URL)
		if s.MLDSAKey != "" {
			fmt.Fprintf(&b, "  or with its key %s\n    --witness %s@%s\n", words.WitnessKey(s.MLDSAKey), s.MLDSAKey, s.URL)
		}
		for _, l := range s.Logs {
			fmt.Fprintf(&b, "  %s: cosigned %s leaves\n    %s/%x/checkpoint\n", words.Line(l.Origin), phrase.Number(uint64(l.Size)), s.URL, sha256.Sum256([]byte(l.Origin)))
		}
	}
	return b.String()
}

func witnessSetCommand() *cli.Command {
	return &cli.Command{
		Name:  "set",
		Usage: "replace the list of external witnesses",
		Description: `List all witnesses, including those that stay. KEY is the verifier key that the operator of a
witness publishes, and URL its address without /add-checkpoint. A key is Ed25519, or ML-DSA-44
from protocol version 2 on. Pass one key for each witness.

   tallyvault witness set --witness KEY@URL --required 1 --key ann.key --genesis genesis.json --post

With --required, nodes serve a receipt only when that many witnesses have cosigned. Commands and
payments never wait for them. Begin with --required 0, and check with "witness list" that they
cosign. --none removes all witnesses.` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.StringSliceFlag{Name: "witness", Usage: "verifier key and address of a witness, `KEY@URL`, repeatable"},
			&cli.UintFlag{Name: "required", Usage: "`NUMBER` of witnesses that must cosign before nodes serve a receipt; may be 0"},
			&cli.BoolFlag{Name: "none", Usage: "remove all witnesses"},
		),
		Before: shell.NeedsAnd(checkWitnessFlags),
		Action: witnessSet,
	}
}

func checkWitnessFlags(c *cli.Context) error {
	if c.Bool("none") == c.IsSet("witness") || c.IsSet("witness") != c.IsSet("required") {
		return shell.Usage("pass --witness and --required, or --none alone")
	}
	return nil
}

func witnessSet(c *cli.Context) error {
	body := fsm.SetWitnesses{Witnesses: []fsm.NamedWitness{}, Required: market.ClampUint32(c.Uint("required"))}
	for _, text := range c.StringSlice("witness") {
		at := strings.LastIndex(text, "@http")
		if at < 0 {
			return shell.Usage("--witness %q: want KEY@URL, such as w.example+1a2b3c4d+BE...@https://w.example", text)
		}
		body.Witnesses = append(body.Witnesses, fsm.NamedWitness{Key: text[:at], URL: strings.TrimSuffix(text[at+1:], "/add-checkpoint")})
	}
	if _, err := body.Outside(); err != nil {
		return shell.Usage("the witnesses are not valid: %v", err)
	}
	return signing.RunThreshold(c, "set_witnesses", func(h fsm.ThresholdHeader) (any, error) {
		body.ThresholdHeader = h
		return body, nil
	})
}
