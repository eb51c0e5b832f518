//go:build system

package compat

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// TestUpgradeKeepsRecordedStatements lets a release record rows without references, and gives them to today's program.
// It is not parallel, because it borrows the ports of another test.
func TestUpgradeKeepsRecordedStatements(t *testing.T) {
	old := &world{t, t.TempDir(), toolsOf(t, lastOfRules2)}
	now := &world{t, old.dir, toolset{program: rig.Program()}}
	nodes := []string{"a", "b", "c"}
	old.found(nodes, upgradePorts)
	var running []*rig.Process
	for _, node := range nodes {
		running = append(running, old.start(old.serve(node, "--genesis", "genesis.json")))
	}
	rig.Await(t, "all nodes being ready", old.allReady)

	const (
		first   = "TLA1B2C3D4,2020-12-21 09:01:10,Pay Bill payer/city,250.00"
		second  = "TLA9X8Y7Z6,2020-12-21 09:07:45,Pay Bill payer/city,250.00"
		third   = "TLB5K6M7N8,2020-12-21 16:30:02,Pay Bill payer/city,250.00"
		invoice = "TLC0P1Q2R3,2020-12-22 08:00:59,PAYER/CITY invoice 17,40.00"
	)
	deposit := func(w *world, rows ...string) []string {
		write(t, w.path("bank.csv"), []byte("Receipt No.,Completion Time,Details,Amount\n"+strings.Join(rows, "\n")+"\n"))
		return w.tv("deposit --statement bank.csv" + admins)
	}
	old.expect(`recorded now +3 +540.00`, deposit(old, second, third, invoice))
	for _, reference := range []string{"2020-12-21 250.00 payer/city", "2020-12-21 250.00 payer/city #2", "2020-12-22 40.00 payer/city"} {
		old.expect("payer/city", old.tv("explain", reference))
	}
	for i, node := range nodes {
		running[i] = now.upgrade(running[i], node)
	}

	now.expect(`recorded now +0 (?s:.*)recorded before +3 +540.00`, deposit(now, second, third, invoice))
	now.expect(`recorded now +1 +250.00(?s:.*)recorded before +3 `, deposit(now, first, second, third, invoice))
	for _, row := range []string{first, second, third, invoice} {
		now.expect(`recorded now +0 (?s:.*)recorded before +1 `, deposit(now, row))
	}
	old.refuses(deposit(old, first, second, third), "perhaps it is recorded") // an admin who has not upgraded yet
	now.expect(`payer/city .*790\.00`, now.tv("accounts"))
	rig.Stop(t, running...)
}

// found makes the files of a committee with two admins and the payer city.
func (w *world) found(nodes []string, ports int) {
	create := "genesis create --name upgraded --profile demo --admin-threshold 2 --oracle-weight olga=1 --out genesis.json"
	for i, node := range nodes {
		w.run(w.tv(fmt.Sprintf("node init --name node-%s --dir %[1]s --peer-address 127.0.0.1:%d --api-address https://127.0.0.1:%d", node, ports+1+i, ports+11+i)))
		create += " --node " + node + "/node.json"
	}
	must(w.t, os.Mkdir(w.path("keys"), 0o700))
	for _, key := range [][2]string{{"ann", "admin"}, {"ben", "admin"}, {"olga", "oracle"}, {"city", "payer"}} {
		w.run(w.tv(fmt.Sprintf("key new --principal %s --role %s --out keys/%[1]s.key", key[0], key[1])))
		create += " --principal keys/" + key[0] + ".json"
	}
	w.run(w.tv(create))
	for _, node := range nodes {
		w.run(w.tv("genesis sign --yes genesis.json --dir " + node))
	}
	w.run(w.tv("use --genesis genesis.json --key keys/ann.key"))
}
