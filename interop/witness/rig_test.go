package witness

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/torchwood"
	"golang.org/x/crypto/ssh/agent"
	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"
)

var program = flag.String("program", "", "the tallyvault binary")

// A rig runs programs in one directory.
type rig struct {
	*testing.T
	dir string
}

func (r rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r rig) path(name string) string { return filepath.Join(r.dir, name) }

func (r rig) read(name string) []byte {
	r.Helper()
	data, err := os.ReadFile(r.path(name))
	r.check(err)
	return data
}

func (r rig) command(program, args string) *exec.Cmd {
	cmd := exec.CommandContext(r.Context(), program, strings.Fields(args)...)
	cmd.Dir, cmd.Env, cmd.Stderr = r.dir, []string{"HOME=" + r.dir}, new(strings.Builder)
	return cmd
}

// run runs tallyvault and returns its output.
func (r rig) run(args string) []byte {
	r.Helper()
	cmd := r.command(*program, args)
	out, err := cmd.Output()
	if err != nil {
		r.Fatalf("tallyvault %s: %v\n%s%s", args, err, out, cmd.Stderr)
	}
	return out
}

// start runs a program until the test ends.
func (r rig) start(program, args string) {
	r.Helper()
	cmd := r.command(program, args)
	r.check(cmd.Start())
	r.Cleanup(func() {
		_ = cmd.Wait() // the end of the test kills it
		if r.Failed() {
			r.Logf("%s\n%s", cmd, cmd.Stderr)
		}
	})
}

func (r rig) eventually(attempt func() error) {
	r.Helper()
	for deadline := time.Now().Add(time.Minute); attempt() != nil; <-time.After(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			r.check(attempt())
		}
	}
}

// addresses returns free addresses. If the machine has another, their host is not the one that outgoing connections use.
func (r rig) addresses(n int) (out []string) {
	for range n {
		l, err := net.Listen("tcp", "127.23.0.1:0")
		if err != nil {
			l, err = net.Listen("tcp", "127.0.0.1:0")
		}
		r.check(err)
		defer l.Close()
		out = append(out, l.Addr().String())
	}
	return out
}

// asAdmin are the flags of commands to the cluster.
const asAdmin = " --genesis genesis.json --key ann.key"

// startCluster founds a committee of three and waits until it works. flags are those of its nodes.
func (r rig) startCluster(addresses []string, flags string) {
	names := []string{"a", "b", "c"}
	for i, name := range names {
		r.run(fmt.Sprintf("node init --name node-%s --dir %[1]s --peer-address %s --api-address https://%s", name, addresses[2*i], addresses[2*i+1]))
	}
	r.run("key new --principal ann --role admin --out ann.key")
	r.run("genesis create --name fund --profile demo --node a/node.json --node b/node.json --node c/node.json --principal ann.json --admin-threshold 1 --out genesis.json")
	for _, name := range names {
		r.run("genesis sign --yes genesis.json --dir " + name)
	}
	for _, name := range names {
		r.start(*program, "serve --genesis genesis.json --ops-addr 127.0.0.1:0 --dir "+name+" "+flags)
	}
	r.eventually(func() error { return r.command(*program, "accounts"+asAdmin).Run() })
}

// startLitewitness starts a witness for a log, and returns its verifier key.
func (r rig) startLitewitness(address, logKey string) string {
	if out, err := exec.Command("go", "build", "-o", r.path("litewitness"), "filippo.io/torchwood/cmd/litewitness").CombinedOutput(); err != nil {
		r.Fatalf("%v\n%s", err, out)
	}
	public, private, err := ed25519.GenerateKey(nil)
	r.check(err)
	r.startAgent(private)
	r.start(r.path("litewitness"), fmt.Sprintf("-name witness.example -ssh-agent agent.sock -key %x -db witness.db -listen %s", sha256.Sum256(public), address))
	r.eventually(func() error {
		c, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return c.Close()
	})

	// The same rows as "witnessctl add-log" and "add-key" write.
	db, err := sqlite.OpenConn(r.path("witness.db"))
	r.check(err)
	defer db.Close()
	origin, _, _ := strings.Cut(logKey, "+")
	empty := sha256.Sum256(nil)
	r.check(sqlitex.Execute(db, "INSERT INTO log VALUES (?, 0, ?)", &sqlitex.ExecOptions{Args: []any{origin, base64.StdEncoding.EncodeToString(empty[:])}}))
	r.check(sqlitex.Execute(db, "INSERT INTO key VALUES (?, ?)", &sqlitex.ExecOptions{Args: []any{origin, logKey}}))
	signer, err := torchwood.NewCosignatureSigner("witness.example", private)
	r.check(err)
	return signer.Verifier().String()
}

// startAgent offers a key as an SSH agent does, because litewitness signs through one.
func (r rig) startAgent(key ed25519.PrivateKey) {
	keys := agent.NewKeyring()
	r.check(keys.Add(agent.AddedKey{PrivateKey: key}))
	socket, err := net.Listen("unix", r.path("agent.sock"))
	r.check(err)
	r.Cleanup(func() { _ = socket.Close() })
	go func() {
		if c, err := socket.Accept(); err == nil {
			_ = agent.ServeAgent(keys, c) // until litewitness ends
		}
	}()
}
