package claim

import (
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimreport"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/transport/api"
)

// sentClaims is the JSON output of submit, sign, approve and contest.
type sentClaims struct {
	Commands int         `json:"commands"`         // that the run needs
	Accepted []string    `json:"accepted"`         // command IDs; none with --check
	Claims   []api.Claim `json:"claims,omitempty"` // after the commands; absent with --check
}

// writtenSheet is the JSON output of sheet and template.
type writtenSheet struct {
	File   string   `json:"file"`
	Rows   int      `json:"rows"` // without the header
	Claims []string `json:"claims"`
}

// writtenProof is the JSON output of proof for one claim.
type writtenProof struct {
	File string `json:"file"`
	Page string `json:"page"`
	// Stage is the one that the node reports. The proof has none, and its field complete concerns only the seals.
	Stage string `json:"stage"`
	claimproof.Report
}

// writtenReport is the JSON output of proof for a period.
type writtenReport struct {
	Dir            string   `json:"dir"`
	Page           string   `json:"page"`
	WithoutVerdict []string `json:"without_verdict"` // claims that the report omits
	claimreport.Report
}

// A sampleState is one element of the JSON output of sample. It has no secret.
type sampleState struct {
	Claim  string   `json:"claim"`
	File   string   `json:"file"`
	Stage  string   `json:"stage"` // requested, answered or drawn
	Count  int      `json:"count"`
	Rows   int      `json:"rows"`             // from which it draws
	Meters []string `json:"meters,omitempty"` // once they are drawn
}

// checkSheetOutput refuses to print both a sheet and JSON on standard output.
func checkSheetOutput(c *cli.Context) error {
	if c.Bool("json") && c.IsSet("out") && !shell.WritesFile(c) {
		return shell.Usage("--json and the sheet cannot both use standard output: pass a file name with --out")
	}
	return nil
}

// printSamplesIn prints the state of the samples in a file or folder, if --json is set.
func printSamplesIn(c *cli.Context, path string) error {
	if !c.Bool("json") {
		return nil
	}
	files, _, err := readSamples(shell.Files(c), path)
	if err != nil {
		return err
	}
	return printSamples(c, files)
}

// printSamples is [printSamplesIn] for files that were read and are unchanged.
func printSamples(c *cli.Context, files []sampling.File) error {
	var states []sampleState
	for _, f := range files {
		state := sampleState{Claim: f.Claim, File: f.Path, Stage: "requested", Count: f.Count, Rows: len(f.Readings)}
		switch {
		case f.Secret != "":
			drawn, err := drawOf(c, f.Sample)
			if err != nil {
				return err
			}
			state.Stage, state.Meters = "drawn", drawn.Meters
		case f.Number != "":
			state.Stage = "answered"
		}
		states = append(states, state)
	}
	return shell.PrintIfJSON(c, map[string]any{"samples": states})
}
