package serve

import (
	"fmt"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// openWitness returns the server that witnesses the logs in --witness-for, or nil if there are none.
func (s *nodeProcess) openWitness(c *cli.Context) (*witness.Server, error) {
	var policies []proof.PolicyFile
	for _, path := range c.StringSlice("witness-for") {
		text, err := limited.ReadFile(path, limited.MaxSmall)
		if err != nil {
			return nil, fmt.Errorf("--witness-for: %w", err)
		}
		policy, err := proof.ParsePolicy(text)
		if err != nil {
			return nil, shell.Usage("--witness-for %s: %v; the other cluster writes this file with tallyvault policy get", path, smallfile.NameKind(err, text))
		}
		// A checkpoint comes here before it has cosignatures of outside witnesses.
		if committee, found := policy.Committee(); found {
			policy = committee.File()
		}
		policies = append(policies, policy)
	}
	if len(policies) == 0 {
		return nil, nil
	}
	server, err := witness.OpenServer(witness.ServerConfig{
		Dir: filepath.Join(s.dir.Path, "witness-for"), Name: s.genesis.CosignerName(s.dir.Statement), Key: s.dir.Cosigner.Ed25519(),
		Clock: s.node.Time, Policies: policies, MLDSA: c.Bool("witness-ml-dsa"), Storage: s.node.Storage(), DryRun: s.dry != nil,
	})
	if err != nil {
		return nil, fmt.Errorf("--witness-for: %w", err)
	}
	return server, nil
}
