package main

import (
	"fmt"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/cmd/internal/smallfile"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// openWitness returns the service that witnesses the logs in --witness-for, or nil if there are none.
func (s *nodeProcess) openWitness(c *cli.Context) (*witness.Service, error) {
	var policies []proof.Trust
	for _, path := range c.StringSlice("witness-for") {
		text, err := readEvidence(path)
		if err != nil {
			return nil, fmt.Errorf("--witness-for: %w", err)
		}
		policy, err := proof.ParsePolicy(text)
		if err != nil {
			return nil, usage("--witness-for %s: %v; the other cluster writes this file with tallyvault policy get", path, smallfile.NameKind(err, text))
		}
		// A checkpoint comes here before it has cosignatures of outside witnesses.
		if committee, found := policy.Committee(); found {
			policy = committee.Trust()
		}
		policies = append(policies, policy)
	}
	if len(policies) == 0 {
		return nil, nil
	}
	service, err := witness.OpenService(witness.ServiceConfig{
		Dir: filepath.Join(s.dir.Path, "witness-for"), Name: s.genesis.CosignerName(s.dir.Statement), Key: s.dir.Cosigner.Ed25519(),
		Clock: s.node.Time, Policies: policies,
	})
	if err != nil {
		return nil, fmt.Errorf("--witness-for: %w", err)
	}
	return service, nil
}
