//go:build system

package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

const (
	inNew     = " --genesis migration/genesis.json"
	newAdmins = inNew + " --key ann.key --key ben-2.key --yes --submit"
)

// withProgram returns a shell with the program in a copy of the stored directory.
func withProgram(t *testing.T) shell {
	s := unpack(t)
	s.program = rig.Program()
	return s
}

// The steps after "migrate read" need no old program.
func TestSystemStored(t *testing.T) {
	carry(withProgram(t))
}

// A gateway and an oracle that begin too early give a meter another first register. The check names the money.
func TestSystemStoredWithEarlyGateway(t *testing.T) {
	s := withProgram(t)
	s.want(0, "migrate genesis migration --old-node o1 --without ben --without dora"+s.initNodes("a", "b", "c"), "other old nodes may have continued")
	start(s)
	s.want(1, apply("ann", "cleo", "sunny", "windy", "town"), "To sign(?s).*submit_reading: register 20.000 of meter roof-2")
	var open []struct{ Number, Meter string }
	s.must(json.Unmarshal([]byte(s.run("oracle readings --json --key olga.key"+inNew)), &open))
	for _, r := range open {
		if r.Meter == "roof-2" {
			s.run("oracle attest --key olga.key --yes --from %s --to %[1]s --reject %[1]s"+inNew, r.Number)
		}
	}
	s.run("energy submit-reading --key sunny.key --meter roof-2 --register 22.000" + inNew)
	s.want(1, apply("olga", "windy"), "69 of 70 meters", "roof-2: another reading of it is open")
	s.want(0, "oracle readings --key olga.key"+inNew, "roof-2") // the oracle has left that reading alone
	s.run("oracle attest --key olga.key --yes --from %d --to %[1]d"+inNew, len(open)+1)
	s.want(1, "migrate check migration --key ann.key", "2.000 kWh for 50 minor units were never paid to provider sunny", "gateways can start")
}

func apply(keys ...string) string {
	return "migrate apply migration --yes --key " + strings.Join(keys, ".key --key ") + ".key"
}

// start signs the genesis and starts the new nodes.
func start(s shell) {
	for _, dir := range []string{"a", "b", "c"} {
		s.run("genesis sign migration/genesis.json --yes --dir %s", dir)
	}
	for _, dir := range []string{"a", "b", "c"} {
		s.rig().Serve(dir, inNew)
	}
	s.rig().Await("accounts --key ann.key"+inNew, "treasury")
}

// carry founds the new cluster, fills it and uses it.
func carry(s shell) {
	create := "migrate genesis migration --old-node o1" + s.initNodes("a", "b", "c")
	s.want(1, create, "needs a new proof of admin ben, key \\w+ and admin dora")
	s.killed(0, "migrate prove migration --key ben-2.key")
	s.want(0, "migrate prove migration --key dora.key --json", `"file": ".*for-genesis.json"`, `"for_genesis": true`)
	s.killed(0, create, "Not in the genesis.*\n  oracle otto")
	late := shell{s.T, s.program, s.TempDir()} // a proof for the genesis that comes too late
	late.must(os.CopyFS(late.path("migration"), os.DirFS(s.path("migration"))))
	late.must(os.Remove(late.path("migration/genesis.json")))
	late.want(0, "migrate prove migration --key "+s.path("sunny.key"), "for-genesis.json", "who runs tallyvault migrate genesis")
	s.want(0, create+" --json", `"file": "migration.genesis.json"`, `"short_hash": "\w`, `"not_in_genesis": \[[^\]]*"oracle otto`)
	s.want(1, "migrate apply migration --key ann.key", "not signed by node")
	start(s)
	signed := s.read("migration/genesis.json")
	s.want(1, create+" --public-records", "exists, with other nodes, people or flags")
	if s.want(0, create); s.read("migration/genesis.json") != signed {
		s.Fatal("the signed genesis was replaced")
	}

	early, err := filepath.Glob(late.path("migration/proofs/sunny-*"))
	s.must(errors.Join(err, os.Rename(early[0], s.path("migration/proofs/sunny.json"))))
	s.want(1, "migrate apply migration --key ann.key", "To sign for the migration", "deposit: 98750 for payer/city", "not signed")
	s.want(1, "migrate check migration --key ann.key", `in all +105,237 +0\s`, "provider sunny gives a proof", "provider sunny, key \\w+: its proof is for a genesis")
	s.want(1, "migrate check migration --key olga.key", "may not read all balances")
	s.killed(1, apply("sunny", "gateway", "windy", "town", "otto"), "send its new proof migration/proofs/sunny-\\w+-for-cluster-")

	// No admin has another one's key. Each turn signs what the turn before made possible.
	s.killed(1, apply("ann"), "another admin runs migrate apply with the same proofs, or tallyvault command approve")
	if out := s.want(1, apply("ann")); strings.Contains(out, "To sign") {
		s.Errorf("ann is asked to sign twice:\n%s", out)
	}
	for _, admin := range []string{"dora", "ann", "dora", "ann", "dora", "ann", "dora"} {
		s.killed(1, apply(admin), "not complete")
	}
	s.want(1, "migrate check migration --key cleo.key", `in all +105,237 +105,237\s`, "register 1 of meter mill-1: provider windy runs", "and 59 more")
	s.killed(1, apply("gateway"), "the oracles run migrate apply")
	s.killed(1, apply("windy"), "the oracles run migrate apply")
	s.killed(0, apply("olga"), "Your part is complete")
	complete := fmt.Sprintf("%d of %[1]d meters(?s).*set it back: tallyvault market set --market energy --max-reading-age 10h.*The migration is complete", fleet+4)
	s.want(0, apply("ann", "ben-2")+" --wait", complete)

	if got := s.balances("--key ann.key" + inNew); !maps.Equal(got, storedBalances) {
		s.Fatalf("the new cluster has %v, want %v", got, storedBalances)
	}
	s.want(0, "market list --json --key ann.key"+inNew, `(?s)"water".*"olga",\s*"weight": ?"2".*"otto",\s*"weight": ?"1"`)
	s.want(0, "treasury rules --json --key ann.key"+inNew, `"90000"`, `(?s)"builders".*"dora".*"otto"`)
	s.want(1, "treasury withdraw --amount 1 --payee x --key gateway.key --yes"+inNew, "scope")
	useArchive(s)
	useReferences(s)

	// 280 kWh at 25 each. They fit the meter's capacity only from the time of the old register on.
	s.run("energy submit-reading --key gateway.key --meter roof-1 --register 1530.010" + inNew)
	s.run("oracle attest --key olga.key --yes --market energy --from %d --to %[1]d"+inNew, fleet+4)
	if got := s.balances("--key ann.key" + inNew)["payer/city"]; got != "91750" {
		s.Errorf("the payer has %s after one more reading, want 91750", got)
	}

	// Later decisions of the admins stand.
	s.run("oracle weight --market water --oracle otto --weight 0" + newAdmins)
	s.run("treasury set-house --house builders --member dora=2" + newAdmins)
	s.want(0, "migrate check migration --key ann.key --old-node o1", complete, `payer/city +98,750 +98,750 +91,750`)
}

func useArchive(s shell) {
	s.run("receipt get --archive migration --withdrawal wire~2 --out paid.tlog-proof")
	s.want(0, "receipt verify paid.tlog-proof --genesis migration/archive/genesis.json --policy-chain migration/archive/policy-chain.json", "wire 2")
	s.want(1, "receipt verify paid.tlog-proof"+inNew, "give the genesis of its own cluster")
	s.want(0, "receipt get --archive migration/archive --settlement 1", "cosigned by", "tlog-proof")
	s.want(1, "receipt get --archive migration --settlement 99", "no such receipt")
}

func useReferences(s shell) {
	const again = "deposit --account payer/city --amount 100000 --reference BANK~~1"
	s.want(1, again+newAdmins, `"Bank 1" was recorded before the migration: 100000`)
	s.write("elsewhere.json", s.read("migration/genesis.json"))
	s.want(1, again+" --genesis elsewhere.json", "Copy used-references.json")
	s.want(1, again+" --genesis elsewhere.json --used-references migration/used-references.json", "recorded before the migration")
	s.run("deposit --account payer/city --amount 1 --reference bank~9 --out new.json" + inNew)
	s.write("draft.json", strings.NewReplacer(`"account": ""`, `"account": "treasury"`, `"asset": ""`, `"asset": "BLOCK"`, `"amount": "0"`, `"amount": "1"`,
		`"reference": ""`, `"reference": "bank 2"`).Replace(s.draft("deposit")))
	s.want(1, "sign draft.json"+newAdmins, "recorded before the migration")
	s.want(1, "sign draft.json --key ann.key --yes --genesis elsewhere.json", "Copy used-references.json")
	s.want(1, "sign draft.json --key ann.key --yes --genesis elsewhere.json --used-references migration/used-references.json", "recorded before the migration")

	s.want(0, "sign draft.json --key ann.key --key cleo.key --yes --out signed.json")
	s.want(1, "submit signed.json"+inNew, "recorded before the migration")
	s.run("treasury withdraw --amount 20 --payee Sunny --key sunny.key --yes" + inNew)
	id := regexp.MustCompile(`[0-9a-f]{64}`).FindString(s.run("treasury withdrawals --json --key ann.key" + inNew))
	s.want(1, "treasury payout "+id+" --reference Wire~2"+newAdmins, `"wire 2" was recorded before the migration`)
	s.run("asset set --name Euro --symbol EUR --decimals 2" + newAdmins)
	used, err := ReadReferences(s.path("migration/" + ReferencesName))
	s.must(err)
	day := time.UnixMilli(used.Transfers[0].At).UTC().Format(time.DateOnly)
	s.write("bank.xml", `<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt><Ntry><Amt Ccy="EUR">1000.00</Amt><CdtDbtInd>CRDT</CdtDbtInd>
		<Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>`+day+`</Dt></BookgDt><AcctSvcrRef>bank 1</AcctSvcrRef><AddtlNtryInf>payer/city</AddtlNtryInf></Ntry></Stmt></BkToCstmrStmt></Document>`)
	s.want(0, "deposit --camt bank.xml"+newAdmins, "recorded before, for payer/city")
	s.write("bank.csv", strings.ReplaceAll("date,amount,text\n@,1000.00,bank 1\n@,50.00,bank 2\n@,-0.20,wire 2\n@,2.50,bank 3\n@,0.07,bank 4\n", "@", day))
	if out := s.want(0, "treasury reconcile bank.csv --key ann.key"+inNew, "5 of 5 movements", "books end with 1,052.37 EUR"); strings.Contains(out, "Only in the books") {
		s.Errorf("the opening deposits are differences:\n%s", out)
	}
}

// draft returns the template of a command.
func (s shell) draft(name string) string {
	out, err := s.rig().Command(s.Context(), "command template "+name+inNew).Output()
	s.must(err)
	return string(out)
}
