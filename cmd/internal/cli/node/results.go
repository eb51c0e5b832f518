package node

import (
	"encoding/hex"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// genesisFile is the JSON output of the commands that write a genesis.
type genesisFile struct {
	File           string   `json:"file"`
	Cluster        string   `json:"cluster"`
	Hash           string   `json:"hash"`
	ShortHash      string   `json:"short_hash"`
	MissingSigners []string `json:"missing_signers"`
}

func genesisFileOf(path string, s *genesis.Signed) genesisFile {
	return genesisFile{
		File: path, Cluster: s.ClusterID(), Hash: hex.EncodeToString(s.Hash[:]), ShortHash: s.ShortHash(),
		MissingSigners: append([]string{}, s.MissingSigners()...),
	}
}

// eraFile is the JSON output of the commands that write or verify an era.
type eraFile struct {
	File           string   `json:"file"`
	Era            uint64   `json:"era"`
	ID             string   `json:"id"`
	ShortHash      string   `json:"short_hash"`
	MissingSigners []string `json:"missing_signers"`
	// SecondHistory lists what an old node has accepted, and the era discards.
	SecondHistory string `json:"second_history,omitempty"`
}

func eraFileOf(path string, e *genesis.SignedEra) eraFile {
	return eraFile{File: path, Era: e.Number, ID: e.ID(), ShortHash: e.ShortHash(), MissingSigners: append([]string{}, e.MissingSigners()...)}
}

// writeDocument writes a JSON document to --out, and then prints the result. A document on standard output is the result itself.
func writeDocument(c *cli.Context, document []byte, result any) error {
	if err := shell.WriteOutput(c, append(document, '\n')); err != nil {
		return err
	}
	if !shell.WritesFile(c) {
		return nil
	}
	return shell.PrintIfJSON(c, result)
}
