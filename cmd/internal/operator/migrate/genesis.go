package migrate

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/founding"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// proofs has proofs of possession by what they prove.
type proofs map[genesis.Possession]publickey.File

func (p proofs) add(f publickey.File) {
	p[genesis.Possession{Cluster: f.Cluster, Principal: f.Principal, Role: f.Role, Key: f.PublicKey}] = f
}

// of returns the proof of a key for a cluster. Zeros stand for a genesis.
func (p proofs) of(k Key, cluster [16]byte) (publickey.File, bool) {
	f, ok := p[genesis.Possession{Cluster: cluster, Principal: k.Principal, Role: k.Role, Key: k.PublicKey}]
	return f, ok
}

// proofs returns the proofs in the directory, and those in the old genesis, which hold for any genesis.
func (d *Dir) proofs() (proofs, error) {
	all := proofs{}
	for _, p := range d.Old.Principals {
		all.add(publickey.File{Principal: p.Principal, Role: p.Role, PublicKey: p.PublicKey, Proof: p.Proof})
	}
	entries, err := os.ReadDir(filepath.Join(d.Path, ProofsName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		if strings.Contains(e.Name(), ".new-") || strings.HasPrefix(e.Name(), ".") {
			continue // a remnant of a write that was killed, or of a file manager
		}
		f, err := publickey.ReadFile(filepath.Join(d.Path, ProofsName, e.Name()))
		if err != nil {
			return nil, fmt.Errorf("%w. Replace the file, or take it out of %s", err, ProofsName)
		}
		all.add(f)
	}
	return all, nil
}

// Prove writes the proof of a carried key for a cluster into the directory, and returns the file's name.
func (d *Dir) Prove(private crypto.Signer, cluster [16]byte) (string, error) {
	k, ok := d.keyOf(private)
	if !ok {
		return "", errors.New("the old cluster has no such key, or it has expired or was revoked there")
	}
	f, err := publickey.New(private, cluster, k.Principal, k.Role)
	if err != nil {
		return "", err
	}
	target := "genesis"
	if cluster != ([16]byte{}) {
		target = fmt.Sprintf("cluster-%x", cluster[:4])
	}
	path := filepath.Join(d.Path, ProofsName, fmt.Sprintf("%s-%.8s-for-%s.json", k.Principal, k.ID(), target))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	return path, smallfile.Replace(path, bytes.NewReader(f.Format()), 0o644)
}

func (d *Dir) keyOf(private crypto.Signer) (Key, bool) {
	public, _ := keysign.Public(private) // zeros belong to nobody
	i := slices.IndexFunc(d.State.Keys, func(k Key) bool { return k.PublicKey == public })
	if i < 0 {
		return Key{}, false
	}
	return d.State.Keys[i], true
}

// Founders divides the keys into those of the genesis, the admins and oracles whose proof the genesis
// waits for, and those that are registered later. A genesis gives a principal one key, with all scopes.
func (d *Dir) Founders() (founders []genesis.Principal, awaited, later []Key, err error) {
	proofs, err := d.proofs()
	if err != nil {
		return nil, nil, nil, err
	}
	voters := slices.DeleteFunc(slices.Clone(d.State.Keys), func(k Key) bool { return !k.votes() })
	keys := append(voters, slices.DeleteFunc(slices.Clone(d.State.Keys), Key.votes)...) // voters first, since a genesis has a limit
	placed := map[string]bool{}
	var rest []Key
	for _, k := range keys {
		f, proven := proofs.of(k, [16]byte{})
		if !proven || len(k.Scopes) > 0 || placed[k.Principal] || len(founders) == genesis.MaxPrincipals {
			rest = append(rest, k)
			continue
		}
		founder, err := f.Founder()
		if err != nil {
			return nil, nil, nil, err
		}
		founders, placed[k.Principal] = append(founders, founder), true
	}
	for _, k := range rest {
		if k.votes() && len(k.Scopes) == 0 && !placed[k.Principal] {
			awaited = append(awaited, k)
		} else {
			later = append(later, k)
		}
	}
	return founders, awaited, later, nil
}

// Choices are the decisions about the new cluster that the old one does not make.
type Choices struct {
	Nodes         []genesis.Node
	Faulty        *uint32 // nil: as in the old cluster if there are as many nodes, else the most
	PublicRecords bool
	Without       []string // admins and oracles that the genesis leaves out
}

// Genesis writes the unsigned genesis of the new cluster. It keeps an existing one with the same content,
// because operators may have signed it.
func (d *Dir) Genesis(c Choices, now time.Time) (*genesis.Signed, error) {
	path := filepath.Join(d.Path, GenesisName)
	first, err := readGenesis(path)
	if err == nil {
		now = time.UnixMilli(first.Founding().CreatedAt)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	plan, err := d.plan(c, now)
	if err != nil {
		return nil, err
	}
	g, err := founding.Assemble(plan, now, rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("assembling the genesis: %w", err)
	}
	if first == nil {
		return g, smallfile.Create(path, bytes.NewReader(append(g.Envelope.JSON(), '\n')))
	}
	again := g.Genesis
	again.LogKey, again.SealedLogKeys = first.LogKey, first.SealedLogKeys
	if hashOf(again) != hashOf(first.Genesis) {
		return nil, fmt.Errorf("%s exists, with other nodes, people or flags. Delete it if no node has started with it: two clusters would each get all the money", path)
	}
	return first, nil
}

func (d *Dir) plan(c Choices, now time.Time) (p founding.Plan, err error) {
	founders, err := d.chosenFounders(c.Without)
	if err != nil {
		return p, err
	}
	old, s := d.Old, &d.State
	p = founding.Plan{Name: clusterName(old.Name, d.ID()), Nodes: c.Nodes, Principals: founders, AdminThreshold: old.AdminThreshold, Faulty: c.Faulty}
	if p.Faulty == nil && len(c.Nodes) == len(old.Nodes) {
		p.Faulty = &old.Faulty
	}
	p.Preset = genesis.Genesis{
		Profile: old.Profile, BlockMs: old.BlockMs, AllowanceMs: old.AllowanceMs, EpochBlocks: old.EpochBlocks,
		Markets: s.withRoomForBaselines(now)[:min(len(s.Markets), genesis.MaxMarkets)], Treasury: &s.Treasury,
		ShortTreasuryWindows: old.ShortTreasuryWindows, PublicRecords: c.PublicRecords,
	}
	for _, w := range s.Weights {
		if hasPrincipal(founders, w.Oracle) && hasMarket(p.Preset.Markets, w.Market) {
			p.OracleWeights = append(p.OracleWeights, w)
		}
	}
	for _, h := range s.Houses {
		h.Members = slices.DeleteFunc(slices.Clone(h.Members), func(m genesis.Member) bool { return !hasPrincipal(founders, m.Principal) })
		if len(h.Members) > 0 {
			p.Preset.Houses = append(p.Preset.Houses, h)
		}
	}
	return p, nil
}

func hasPrincipal(all []genesis.Principal, name string) bool {
	return slices.ContainsFunc(all, func(p genesis.Principal) bool { return p.Principal == name })
}

func hasMarket(markets []genesis.Market, id string) bool {
	return slices.ContainsFunc(markets, func(m genesis.Market) bool { return m.Market == id })
}

// chosenFounders returns the principals of the genesis. No admin or oracle is missing unless the caller names her.
func (d *Dir) chosenFounders(without []string) ([]genesis.Principal, error) {
	founders, awaited, _, err := d.Founders()
	if err != nil {
		return nil, err
	}
	for _, name := range without {
		if !slices.ContainsFunc(d.State.Keys, func(k Key) bool { return k.Principal == name && k.votes() }) {
			return nil, fmt.Errorf("--without %+q: the old cluster has no such admin or oracle", name)
		}
	}
	var missing []string
	for _, k := range awaited {
		if !slices.Contains(without, k.Principal) {
			missing = append(missing, k.String())
		}
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("the genesis needs a new proof of %s. Each runs: tallyvault migrate prove %s --key FILE. To continue without one, pass --without NAME",
			phrase.List(missing, "and"), phrase.Quote(d.Path))
	}
	founders = slices.DeleteFunc(founders, func(p genesis.Principal) bool { return slices.Contains(without, p.Principal) })
	if admins := slices.DeleteFunc(slices.Clone(founders), func(p genesis.Principal) bool { return p.Role != genesis.RoleAdmin }); len(admins) < int(d.Old.AdminThreshold) {
		return nil, fmt.Errorf("%d admins must sign, and the genesis would have only %d with all scopes: omit fewer, and collect their proofs", d.Old.AdminThreshold, len(admins))
	}
	return founders, nil
}

// NewGenesis returns the genesis in the directory, and checks that it is for this migration. The error is
// [fs.ErrNotExist] if there is none yet.
func (d *Dir) NewGenesis() (*genesis.Signed, error) {
	path := filepath.Join(d.Path, GenesisName)
	g, err := readGenesis(path)
	if err == nil && IDIn(g) != d.ID() {
		err = fmt.Errorf("%s is the genesis of %+q, and not for the migration %s: copy the directory again from the operator who created the genesis", path, g.Name, d.ID())
	}
	return g, err
}

func readGenesis(path string) (*genesis.Signed, error) {
	data, err := limited.ReadFile(path, genesis.MaxFile)
	if err != nil {
		return nil, err
	}
	g, err := genesis.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, smallfile.NameKind(err, data))
	}
	return g, nil
}
