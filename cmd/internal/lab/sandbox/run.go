package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// Config has the person's choices. A zero Host or Port means that of the last start, or else the default.
type Config struct {
	Program string
	Dir     string
	Fund    bool
	Host    string
	Port    int
	Out     io.Writer
}

// readWithin bounds a read that the sandbox can do without.
const readWithin = 5 * time.Second

const policyFile = "oracle-policy.json"

type sandbox struct {
	record
	kind    kind
	sh      Shell
	servers *Servers
	genesis *genesis.Signed
	leader  string
	out     io.Writer
}

// Run founds a sandbox or continues it, and runs it until ctx ends. No process remains when it returns.
func Run(ctx context.Context, c Config) (err error) {
	if c.Dir, err = filepath.Abs(c.Dir); err != nil {
		return err
	}
	if strings.ContainsFunc(c.Dir, func(r rune) bool { return unicode.IsControl(r) || phrase.Steers(r) }) {
		return fmt.Errorf("the path %q has a control character: choose another with --dir", c.Dir)
	}
	held, err := lock(c.Dir)
	if err != nil {
		return err
	}
	defer held.Close() //nolint:errcheck // the lock also ends with the process
	s, err := open(c)
	if err != nil {
		return err
	}
	err = s.run(ctx)
	s.forgetLeader()
	stopped := s.servers.Stop()
	switch {
	case ctx.Err() == nil:
		return err
	case err != nil: // servers that have just started cannot stop in order
		s.print("\nStopped before the sandbox was ready.")
		return nil
	}
	s.print("\nStopped. To begin anew, remove the directory\n  %s", phrase.Quote(c.Dir))
	return stopped
}

// open checks the person's choices against the directory and the machine, and records them.
func open(c Config) (*sandbox, error) {
	r, err := readRecord(c.Dir)
	if err != nil {
		return nil, err
	}
	switch {
	case !r.Complete:
		r = record{ports: ports{cmp.Or(c.Host, DefaultHost), DefaultPort}, Fund: c.Fund, Month: LastMonth()}
	case c.Fund && !r.Fund:
		return nil, errors.New("this directory has a sandbox without a fund.\nOmit --fund, or choose another directory with --dir")
	case c.Host != "" && c.Host != r.Host:
		return nil, fmt.Errorf("the certificates of this sandbox name %s.\nOmit --host, or choose another directory with --dir", r.Host)
	}
	r.Port = cmp.Or(c.Port, r.Port)
	if err := r.checkFree(); err != nil {
		return nil, err
	}
	sh := Shell{Program: c.Program, Dir: c.Dir, URLs: r.urls()}
	s := &sandbox{record: r, kind: energy{}, sh: sh, servers: &Servers{Shell: sh}, out: c.Out}
	if r.Fund {
		s.kind = fund{r.Month}
	}
	return s, r.write(c.Dir)
}

func (s *sandbox) run(ctx context.Context) error {
	begin := s.found
	if s.Complete {
		begin = s.resume
	}
	if err := begin(ctx); err != nil {
		return err
	}
	if err := prepareTerminal(ctx, s.sh); err != nil {
		return err
	}
	node, err := s.dial()
	if err != nil {
		return err
	}
	defer node.Close()
	_ = s.findLeader(ctx, node) // watch tries again
	s.print("%s", screen(s.sh.Dir, s.ports, s.kind.people(), s.nextSteps(ctx, node)))
	return s.watch(ctx, node)
}

// found sets a new sandbox up, and starts it.
func (s *sandbox) found(ctx context.Context) error {
	folder, err := setAside(s.sh)
	if err != nil {
		return err
	}
	if folder != "" {
		s.print("The first start was interrupted. Its files are now in the folder %s.", folder)
	}
	s.print("Bootstrapping a committee of three nodes ...")
	if err := s.createFiles(ctx); err != nil {
		return err
	}
	if err := s.start(ctx); err != nil {
		return err
	}
	if err := ActivateRules(ctx, s.sh); err != nil {
		return err
	}
	if err := s.sh.Run(ctx, "deposit --account treasury --amount 10000.00 --reference sandbox-treasury"+BothAdmins); err != nil {
		return err
	}
	if err := s.kind.populate(ctx, s.sh); err != nil {
		return err
	}
	s.Complete = true
	return s.write(s.sh.Dir)
}

func (s *sandbox) createFiles(ctx context.Context) error {
	if err := s.sh.write(".gitignore", "*\n"); err != nil { // the directory may be inside a repository
		return err
	}
	if err := s.sh.write(treasuryFile, treasuryRules); err != nil {
		return err
	}
	if err := s.sh.Run(ctx, fmt.Sprintf("key new --principal %s --role auditor --out %[1]s.key", auditor)); err != nil {
		return err
	}
	return s.kind.committee().Found(ctx, s.sh, s.nodes(), windows+" "+auditor+".json")
}

func (s *sandbox) resume(ctx context.Context) error {
	s.print("Starting the three nodes where they stopped ...")
	s.servers.Spare = 1
	return s.start(ctx)
}

// start starts the agents and the other servers that do not run, and waits until all are ready.
func (s *sandbox) start(ctx context.Context) error {
	text, err := limited.ReadSmall(s.sh.path(genesisFile))
	if err != nil {
		return err
	}
	if s.genesis, err = client.ParseGenesis(genesisFile, text); err != nil {
		return err
	}
	if err := s.preparePolicy(ctx); err != nil {
		return err
	}
	if err := s.kind.committee().Start(ctx, s.servers, s.nodes()); err != nil {
		return err
	}
	for _, oracle := range s.kind.agents() {
		if err := s.startAgent(oracle); err != nil {
			return err
		}
	}
	// A key in a flag would appear in the commands that the web UI suggests.
	line, key := "open --no-browser --read-only --plain-address --listen "+s.webUI(), "TALLYVAULT_KEY="+s.sh.newestKey(auditor)
	if err := s.servers.start("web-ui", line, "http://"+s.webUI()+"/explorer.css", key); err != nil {
		return err
	}
	return s.servers.awaitReady(ctx)
}

// preparePolicy writes the policy of the agents, or checks the one that the person may have edited.
func (s *sandbox) preparePolicy(ctx context.Context) error {
	if len(s.kind.agents()) == 0 {
		return nil
	}
	if s.sh.has(policyFile) {
		if err := s.sh.Run(ctx, "oracle policy check "+policyFile); err != nil {
			return fmt.Errorf("%wCorrect that file, or remove it to get the first one back", err)
		}
		return nil
	}
	policy, err := json.MarshalIndent(AnyMeter(s.genesis.Markets), "", "  ")
	if err != nil {
		return err
	}
	return s.sh.write(policyFile, string(policy)+"\n")
}

// startAgent starts the agent of an oracle, or restarts it: it reads its key and its policy only then.
func (s *sandbox) startAgent(oracle string) error {
	s.servers.stop(oracle)
	line := fmt.Sprintf("oracle agent --policy %s --key %s --decision-log %s/%s.decisions --vote-at-once",
		policyFile, s.sh.newestKey(oracle), logDir, oracle)
	return s.servers.start(oracle, line, "")
}

// dial returns a client that reads as the auditor.
func (s *sandbox) dial() (*client.Client, error) {
	key, err := keytext.ReadSigningKey(s.sh.path(s.sh.newestKey(auditor)))
	if err != nil {
		return nil, err
	}
	return client.Dial(client.Config{URLs: s.sh.URLs, Genesis: s.genesis, Signer: key})
}

// nextSteps returns the commands for the screen. The person may have revoked the auditor's key.
func (s *sandbox) nextSteps(ctx context.Context, node *client.Client) steps {
	ctx, cancel := context.WithTimeout(ctx, readWithin)
	defer cancel()
	next, err := s.kind.nextSteps(ctx, s.sh, node)
	if err != nil {
		return lookAround()
	}
	return next
}

func (s *sandbox) print(format string, args ...any) {
	fmt.Fprintf(s.out, format+"\n", args...) //nolint:errcheck // words for people
}
