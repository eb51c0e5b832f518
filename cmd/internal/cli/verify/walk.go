package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// maxWalk bounds the size of a walk, in bytes.
const maxWalk = 256 << 20

// getWalk downloads the evidence from a receipt back to the readings.
func getWalk(ctx context.Context, c *cli.Context, node *client.Client, leaf uint64) error {
	walk := node.Walk
	if c.Bool("prices") {
		walk = node.WalkWithPrices
	} else if c.Bool("notices") {
		walk = node.WalkWithNotices
	}
	w, err := walk(ctx, leaf, c.Bool("whole"))
	if err != nil {
		return fmt.Errorf("following the receipt at leaf %d: %w", leaf, err)
	}
	file, err := json.Marshal(w)
	if err != nil {
		return err
	}
	if c.IsSet("genesis") {
		verifier, err := node.Verifier(ctx)
		if err != nil {
			return fmt.Errorf("requesting the policy: %w", err)
		}
		walked, err := verifier.VerifyWalk(file)
		if err != nil {
			return shell.WithAdvice(fmt.Errorf("the node sent evidence that does not verify: %w", err), "Download it from another node with --api URL, and report this one to its operator.")
		}
		shell.PrintMessage(c, "Verified: %s.\n%s", phrase.Count(uint64(len(walked.Settlements)), "settlement"), unexplained(words.Describer{Genesis: verifier.Genesis}, walked))
	}
	if len(w.Readings) > 0 && !c.Bool("whole") {
		shell.PrintMessage(c, "Of %s, only the text is in the file, since their signatures also cover readings of other meters.\n", phrase.Count(uint64(len(w.Readings)), "reading"))
	}
	return download{Leaf: &leaf, Verified: c.IsSet("genesis")}.write(c, append(file, '\n'))
}

// unexplained describes the prices and the money for which a walk lacks the evidence.
func unexplained(reader words.Describer, w receipt.Walked) (text string) {
	for _, s := range w.Settlements {
		if s.Mean != nil && s.Mean.Finding == receipt.MeanOutside {
			text += fmt.Sprintf("NOT EXPLAINED: the price of settlement %s lies outside its steps. It is wrong, or the walk lacks its agreement: download it with the key of a party or an auditor.\n",
				fsm.NumberKey(s.Market, s.Settlement))
		}
	}
	return text + uncovered(reader, w)
}

// uncovered describes the part of a withdrawal that no settlement in the walk covers.
func uncovered(reader words.Describer, w receipt.Walked) string {
	if w.Withdrawal == nil || w.Covered.Add(w.Bonds).Cmp(w.Withdrawal.Amount) >= 0 {
		return ""
	}
	return fmt.Sprintf("NOT EXPLAINED: %s of the %s withdrawn. That part came from a deposit or the treasury, or releases are missing in the walk.\n",
		reader.Amount(w.Withdrawal.Amount.Sub(w.Covered.Add(w.Bonds))), reader.Amount(w.Withdrawal.Amount))
}

// walkReport is the JSON output of receipt verify --walk.
type walkReport struct {
	Verified    bool               `json:"verified"`
	Error       string             `json:"error,omitempty"` // the first contradiction
	Rule        string             `json:"rule"`
	Assumes     string             `json:"assumes"`
	Withdrawal  json.RawMessage    `json:"withdrawal,omitempty"`
	Covered     string             `json:"covered,omitempty"`
	Bonds       string             `json:"bonds,omitempty"` // that disputes gave to the provider
	Settlements []walkedSettlement `json:"settlements,omitempty"`
	// Unknown has, by leaf, the parts of receipts that this program does not understand.
	Unknown map[uint64][]receipt.Unknown `json:"unknown,omitempty"`
}

type walkedSettlement struct {
	Leaf     uint64            `json:"leaf"`
	Receipt  json.RawMessage   `json:"receipt"`
	Release  json.RawMessage   `json:"release,omitempty"`
	Disputes []json.RawMessage `json:"disputes,omitempty"`
	Notices  []json.RawMessage `json:"notices,omitempty"`
	Readings []walkedReading   `json:"readings"`
	Mean     *walkedMean       `json:"mean_price,omitempty"`
}

// walkedMean is a [receipt.MeanPrice].
type walkedMean struct {
	Lowest   uint64   `json:"lowest"`
	Highest  uint64   `json:"highest"`
	Oracles  []string `json:"oracles,omitempty"`
	ByAdmins bool     `json:"by_admins,omitempty"`
	Agreed   bool     `json:"agreed,omitempty"`
	Finding  string   `json:"finding"`
}

type walkedReading struct {
	Number     uint64   `json:"number"`
	Register   string   `json:"register"`
	MeasuredAt int64    `json:"measured_at"`
	SignedBy   string   `json:"signed_by,omitempty"` // absent if the committee vouches for the signature
	AcceptedBy []string `json:"accepted_by"`
	Weight     uint64   `json:"weight"`
	Required   uint64   `json:"required"`
}

func verifyWalk(c *cli.Context, basis *receipt.Verifier) error {
	file, err := limited.ReadFile(c.Args().First(), maxWalk)
	if err != nil {
		return err
	}
	if claimproof.Is(file) {
		return verifyClaim(c, basis, proofFile{proof: file})
	}
	walked, wrong := basis.VerifyWalk(file)
	wrong = nameWrongFile(wrong, file)
	reader := words.Describer{Genesis: basis.Genesis, Now: time.Now(), Terminal: shell.OnTerminal(c.App.Writer)}
	missing := unexplained(reader, walked)
	switch {
	case c.Bool("json"):
		err = shell.PrintJSON(c, reportOf(basis, walked, wrong))
	case wrong != nil:
		err = shell.Prosef(c, "%s: REFUSED: %v\n", c.Args().First(), wrong)
	default:
		err = shell.Prosef(c, "%s: verified\n%s%s\n%s", c.Args().First(), reader.WalkSummary(walked), missing, reader.Walk(walked))
	}
	shell.PrintMessage(c, "%sThe committee vouches for the owner of each key and for the oracles' weights.\n%s", basisWords(basis), mayBeMean(reader, walked))
	if err == nil && (wrong != nil || missing != "") {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return err
}

// mayBeMean returns the remark for a walk without any evidence for prices.
func mayBeMean(reader words.Describer, w receipt.Walked) (remark string) {
	for _, s := range w.Settlements {
		if s.Mean != nil {
			return ""
		}
		remark = cmp.Or(remark, reader.MayBeMean(s.SettlementReceipt))
	}
	return remark
}

func reportOf(basis *receipt.Verifier, w receipt.Walked, wrong error) walkReport {
	out := walkReport{Verified: wrong == nil && unexplained(words.Describer{}, w) == "", Rule: basis.Rule(), Assumes: basis.Assumes}
	if wrong != nil {
		out.Error = wrong.Error()
		return out
	}
	if w.Withdrawal != nil {
		out.Withdrawal, out.Covered = strict.Encode(*w.Withdrawal), w.Covered.String()
	}
	if !w.Bonds.IsZero() {
		out.Bonds = w.Bonds.String()
	}
	out.Unknown = map[uint64][]receipt.Unknown{}
	for _, p := range w.Unknown {
		out.Unknown[p.Leaf] = p.Unknown
	}
	for _, s := range w.Settlements {
		shown := walkedSettlement{Leaf: s.Proven.Leaf, Receipt: s.Proven.Text, Release: s.Released.Text, Readings: []walkedReading{}, Mean: (*walkedMean)(s.Mean)}
		for _, p := range s.Disputes {
			shown.Disputes = append(shown.Disputes, p.Text)
		}
		for _, p := range s.Notices {
			shown.Notices = append(shown.Notices, p.Text)
		}
		for i, r := range s.Evidence {
			shown.Readings = append(shown.Readings, walkedReadingOf(s.SettlementReceipt, i, r))
		}
		out.Settlements = append(out.Settlements, shown)
	}
	return out
}

func walkedReadingOf(s *fsm.SettlementReceipt, i int, r receipt.WalkedReading) walkedReading {
	out := walkedReading{
		Number: s.Readings.List[i].Number, Register: phrase.Decimal(r.Register, s.Decimals), MeasuredAt: r.MeasuredAt,
		AcceptedBy: r.AcceptedBy, Weight: r.Weight, Required: s.Required,
	}
	if r.Signer != nil {
		out.SignedBy = r.Signer.String()
	}
	return out
}
