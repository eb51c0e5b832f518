package claim

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

func submitCommand() *cli.Command {
	return &cli.Command{
		Name: "submit", Usage: "sign and send a company's results of one month", ArgsUsage: "FILE",
		Description: `FILE is the company's sheet, or the export of its metering platform.

A sheet (xlsx or CSV) has the column Meter, and in each row one of these values:

   Delivered (kWh)   the units of the month, or of the day in column Date
   Register (kWh)    the counter at the end of the month, or of that day
   Connections       1 for a connected house, which has its own meter ID

Start and end readings, a month, a unit, a status and totals are read and checked. --add-column
adds the energy of a further tariff, and --factor-column multiplies it. Other columns,
such as the names of customers, are never sent. The column Date is needed if the price or the
ceiling changed within the month; a Register is then needed for the day before the change.
"Previous register (kWh)" is needed after a false reading, and for a month with two devices.

An export has hourly or daily values or counters, in any form that energy import reads, and takes
the same flags. Its days and its month are those of its own clocks, or of --tz.

On a terminal you confirm the layout of your file once. In a script, --save-format does so,
and a question stops the command and lists the flags that answer it.

   tallyvault claim submit november.xlsx --month 2026-11 --key sola.key
   tallyvault claim submit hours.csv --month 2026-11 --skip-status faulty \
      --save-format sola --key sola.key

You can submit a corrected file until the verifier has signed. Only the changed rows are sent.
The same file sends returned rows again. A house that was struck out can be claimed in a later month.
For unknown houses, FILE-new-houses.csv is written, with which the admins register them.`,
		Flags:  append(signerFlags("the provider", monthFlag(), payerFlag()), fileFlags()...),
		Before: shell.NeedsAnd(checkMonth, "month", "key", "genesis"),
		Action: connectedToAll(submit),
	}
}

func payerFlag() cli.Flag {
	return &cli.StringFlag{Name: "payer", Usage: "`NAME` of the payer, if you have agreements with several"}
}

// A companyMonth is the month of the command line, for the company that owns the key.
type companyMonth struct {
	fund.Answers // those that [fund.RequestOf] needs
	name         claim.Name
	claims       []api.Claim // of all months of the pair
}

// ownMonth reads a company's month. owner is [run.signer] or [run.sender].
func (r *run) ownMonth(owner func(role, task string, reads ...func() error) (string, error), task string) (own companyMonth, err error) {
	month, _ := claim.ParseMonth(r.c.String("month")) // checkMonth has accepted it
	var agreements []api.Agreement                    // a provider reads only her own
	provider, err := owner(genesis.RoleProvider, task,
		func() (err error) { agreements, err = readAll(r, api.GetAgreements, nil); return err },
		func() (err error) { own.Markets, err = readAll(r, api.GetMarkets, nil); return err },
	)
	if err != nil {
		return own, err
	}
	if own.Agreement, err = r.agreementOf(provider, agreements); err != nil {
		return own, err
	}
	own.name = claim.Name{Payer: own.Agreement.Payer, Provider: provider, Month: month}
	own.claims, err = r.addPair(&own.Answers, own.name)
	return own, err
}

func submit(r *run) error {
	own, err := r.ownMonth(r.sender, "submits a claim")
	if err != nil {
		return err
	}
	a, n, month := own.Answers, own.name, own.name.Month
	request := fund.RequestOf(a, month)
	file, err := r.readCompanyFile(n.Provider, request)
	if err != nil {
		return err
	}
	if err := r.addEarlierRows(&a, n, own.claims, file.HasCounters()); err != nil {
		return err
	}
	plan := fund.Submit(a, file, month, r.mostRows())
	if err := r.show(plan.Findings, len(plan.Payloads)); err != nil {
		r.writeNewHouses(fund.NewHouses(a, file, month))
		return err
	}
	if err := r.sendReadings(plan.Payloads); err != nil || signing.ModeOf(r.c).Check {
		return err
	}
	_, err = r.report(n)
	return err
}

// addPair reads the further answers that [fund.RequestOf] needs, and returns the claims of the pair.
func (r *run) addPair(a *fund.Answers, n claim.Name) (claims []api.Claim, err error) {
	a.Now = r.node.Now().UnixMilli()
	a.Money = r.money
	var meters []api.Meter
	err = together(
		func() (err error) { claims, err = readAll(r, api.GetClaims, pairOf(n)); return err },
		func() (err error) { meters, err = readAll(r, api.GetMeters, pairOf(n)); return err },
	)
	if err != nil {
		return nil, err
	}
	a.Meters = byID(meters)
	pending := meterSet{}
	for _, m := range meters {
		if m.Pending > 0 {
			pending.add(m.Market, m.Meter)
		}
	}
	a.Open, err = r.openReadings(pending, nil)
	return claims, err
}

// addEarlierRows reads the further answers that [fund.Submit] needs.
func (r *run) addEarlierRows(a *fund.Answers, n claim.Name, claims []api.Claim, registers bool) (err error) {
	var names []claim.Name
	refunded := map[string]bool{} // by market
	for _, c := range claims {
		needed := c.Returned > 0 || nameOf(c) == n
		for _, results := range c.Results {
			if registers && results.Refunded != (api.ClaimPart{}) {
				refunded[results.Market] = true
				needed = true
			}
		}
		if needed {
			names = append(names, nameOf(c))
		}
	}
	addDisputes := func() error {
		lists, err := readEach(r, slices.Sorted(maps.Keys(refunded)), func(market string) ([]api.Dispute, error) {
			return readAll(r, api.GetDisputes, url.Values{"market": {market}, "ended": {"true"}})
		})
		a.Disputes = slices.Concat(lists...)
		return err
	}
	return together(addDisputes, func() (err error) { a.Rows, err = r.rows(names); return err })
}

// writeNewHouses writes the sheet with which the admins register unknown houses. The claim has failed already, so a
// failure here is only a warning.
func (r *run) writeNewHouses(houses table.Sheet) {
	if len(houses.Rows) == 0 {
		return
	}
	unknown := count(len(houses.Rows)-1, "unknown house")
	if signing.ModeOf(r.c).Check {
		r.say("The file has %s. Without --check, this writes the sheet with which the admins register them.\n", unknown)
		return
	}
	input := r.c.Args().First()
	path, err := createBeside(r.files(), strings.TrimSuffix(input, filepath.Ext(input))+"-new-houses", houses)
	if err != nil {
		shell.WarnOfInput(r.c, "the sheet of %s was not written: %v", unknown, err)
		return
	}
	next := fmt.Sprintf(":\n  tallyvault meter set --file %s --post", phrase.Quote(path))
	if shell.InPage(r.c) {
		next = "."
	}
	r.say("%s has %s. Check their IDs, and send it to the admins, who register them%s\n", path, unknown, next)
}

// createBeside writes a CSV file under the first name that is free or has this content, and returns that name.
func createBeside(in userfiles.Store, stem string, s table.Sheet) (string, error) {
	var file bytes.Buffer
	if err := s.CSV(&file); err != nil {
		return "", err
	}
	path := stem + ".csv"
	for n := 2; ; n++ {
		if err := in.Create(path, bytes.NewReader(file.Bytes())); !errors.Is(err, fs.ErrExist) {
			return path, err
		}
		if old, err := userfiles.Read(in, path, file.Len()); err == nil && bytes.Equal(old, file.Bytes()) {
			return path, nil
		}
		path = fmt.Sprintf("%s-%d.csv", stem, n)
	}
}

// agreementOf returns the only agreement of a provider in a list, or that with --payer.
func (r *run) agreementOf(provider string, list []api.Agreement) (none api.Agreement, err error) {
	payer := r.c.String("payer")
	list = slices.DeleteFunc(list, func(a api.Agreement) bool { return a.Provider != provider || payer != "" && a.Payer != payer })
	switch {
	case len(list) == 0:
		err = fmt.Errorf("%s has no agreement with %s", provider, cmp.Or(payer, "any payer"))
		return none, shell.WithAdvice(err, "The admins make one: tallyvault agreement set --help")
	case len(list) > 1:
		return none, shell.Usage("%s has agreements with several payers: name one with --payer", provider)
	}
	return list[0], nil
}

// sendReadings sends the commands, and fails if the cluster refuses any of their readings.
func (r *run) sendReadings(parts []*fsm.SubmitReadings) error {
	var refused []string
	sent := 0
	commands := signing.Singles("submit_readings", len(parts), func(i int, h fsm.Header) any {
		parts[i].Header = h
		_, _ = rand.Read(parts[i].Salt[:]) // never fails
		return parts[i]
	})
	meters := func(i int) (ids []string) {
		for _, one := range parts[i].Readings {
			ids = append(ids, one.Meter)
		}
		return ids
	}
	err := r.send(signing.Sequence{Commands: commands, Subjects: meters, Accepted: func(i int, o api.Outcome) error {
		readings := parts[i].Readings
		sent += len(readings)
		for _, why := range o.Refused {
			for _, at := range why.Positions {
				refused = append(refused, fmt.Sprintf("%s: %s %s", readings[min(at, len(readings)-1)].Meter, why.Cause, why.Recovery))
			}
		}
		return nil
	}})
	if err != nil || len(refused) == 0 {
		return err
	}
	others := ""
	if len(refused) < sent {
		others = ", and has the others"
	}
	err = fmt.Errorf("the cluster refused %d of %s%s:\n%s", len(refused), count(sent, "reading"), others, listed(refused))
	return shell.WithAdvice(err, "When the cause is gone, submit the file again. That sends only what is missing.")
}
