//go:build system

package migrate

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

const (
	inOld     = " --genesis old.json"
	oldAdmins = inOld + " --key ann.key --key cleo.key --yes --submit"
	// fleet is the number of meters of provider windy. Votes on them need two commands.
	fleet = 66
)

// A cluster of e62c18a4 is carried into a new one, with every step killed many times.
func TestSystemLiving(t *testing.T) {
	if *oldProgram == "" {
		t.Skip("make migration runs this, with the old program")
	}
	old := shell{t, *oldProgram, t.TempDir()}
	s := shell{t, rig.Program(), old.dir}
	stop := foundOld(old)
	usePeople(old)
	withdrawal, draft := useMoney(old)

	const read = "migrate read migration --old-genesis old.json --key ann.key"
	s.want(1, read, "reading energy/\\d+ of meter roof-1", "settlement energy/\\d+ over 250, receivable: payer town lacks",
		"payment "+draft+" over 5, draft", "withdrawal "+withdrawal+" over 20 of provider/sunny, requested", "pause treasury",
		"before the genesis .*:\n  admin ben, key \\w+\n  admin dora", "payer town, key", "nothing was saved")
	old.run("treasury unpause --scope treasury" + oldAdmins)
	old.run("treasury cancel %s --key ann.key --yes"+inOld, draft)
	old.run("treasury payout %s --reference wire~2"+oldAdmins, withdrawal)
	old.run("treasury record-payout %s --reference wire~2 --result paid"+oldAdmins, withdrawal)
	old.run("deposit --account payer/town --amount 250 --reference bank~3" + oldAdmins)
	attestOld(old, "energy")
	s.rig().Await("migrate read first --old-genesis old.json --key ann.key", "Migration")

	s.killed(0, read, "Its cosigned receipts lead to the same", "planned for epoch 100000", "rounding remainder")
	s.want(1, "migrate read o1/migration --old-genesis old.json --key ann.key", "directory of a node")
	s.want(1, "migrate genesis migration --old-node o3 --node o1/node.json", "still runs: node-o\\d responds") // o3 is stopped
	d, err := Open(s.path("migration"))
	s.must(err)
	wantError(t, d.CheckStopped(s.path("o1")), "still runs")
	if first, second := s.read("first/state.json"), s.read("migration/state.json"); first != second {
		t.Errorf("two admins read other states:\n%s\n%s", first, second)
	}

	// The cluster goes on after it was read, which the directory "first" misses.
	old.run("deposit --account treasury --amount 7 --reference bank~4" + oldAdmins)
	s.killed(0, read)
	balances := old.balances("--key ann.key" + inOld)
	stop()
	s.want(1, "migrate check first --old-node o1", "went on after it was read")
	if *update {
		keys := strings.Fields("ann.key ben-2.key cleo.key dora.key olga.key otto.key sunny.key gateway.key windy.key city.key town.key")
		s.tar(append(strings.Fields("--owner=0 --group=0 --numeric-owner --exclude=o1/raft/* -czf "+stored+" migration o1/genesis.json o1/checkpoint o1/journal o1/raft"), keys...)...)
	}
	if !maps.Equal(balances, storedBalances) {
		t.Fatalf("the old cluster has %v, want %v", balances, storedBalances)
	}
	before := s.fingerprint("o1", "o2", "o3", "o4")
	carry(s)
	if s.fingerprint("o1", "o2", "o3", "o4") != before {
		t.Error("the old directories have changed")
	}
}

// foundOld starts an old cluster, and replaces one of its nodes.
func foundOld(s shell) (stop func()) {
	flags := s.initNodes("o1", "o2", "o3")
	for name, role := range map[string]string{"ann": "admin", "ben": "admin", "cleo": "admin", "olga": "oracle", "city": "payer"} {
		s.run("key new --principal %s --role %s --out %[1]s.key", name, role)
		flags += " --principal " + name + ".json"
	}
	s.write("rules.json", `{"grace_epochs": "5000", "four_eyes_above": "90000", "brackets": [{"from_amount": "0", "quorum": [{"house": "operators", "ppm": 600000}],
		"vote_window_epochs": "5000", "timelock_epochs": "0", "rollback_window_epochs": "1"}]}`)
	s.run("genesis create --name feeder --profile custom --epoch-blocks 2 --admin-threshold 2 --oracle-weight energy:olga=1 --treasury rules.json "+
		"--unit-price 25 --dispute-window-blocks 2 --max-reading-age 10h --out old.json%s", flags)
	var nodes []*rig.Process
	for _, dir := range []string{"o1", "o2", "o3"} {
		s.run("genesis sign old.json --yes --dir %s", dir)
	}
	for _, dir := range []string{"o1", "o2", "o3"} {
		nodes = append(nodes, s.rig().Serve(dir, inOld))
	}
	s.rig().Await("accounts --key ann.key"+inOld, "treasury")
	s.initNodes("o4")
	s.run("node replace o4/node.json --old node-o3 --dir o1 --out replace.json" + oldAdmins)
	nodes = append(nodes, s.rig().Serve("o4", "--join replace.json"+inOld))
	s.rig().Await("policy get"+inOld, "witness node-o4")
	nodes[2].Kill() // a replaced node may have ended by itself
	return func() { rig.Stop(s, nodes[0], nodes[1], nodes[3]) }
}

// decideOld submits a threshold command for which the old program has no verb.
func decideOld(s shell, name string, members map[string]any) {
	var draft struct {
		Command string         `json:"command"`
		Payload map[string]any `json:"payload"`
	}
	decoder := json.NewDecoder(strings.NewReader(regexp.MustCompile(`(?s)\{.*\}`).FindString(s.run("command template %s"+inOld, name))))
	decoder.UseNumber()
	s.must(decoder.Decode(&draft))
	maps.Copy(draft.Payload, members)
	text, err := json.Marshal(draft)
	s.must(err)
	s.write("draft.json", string(text))
	s.run("sign draft.json --key ann.key --key cleo.key --yes --out %s-%s.json"+inOld, name, draft.Payload["salt"])
	s.run("submit %s-%s.json"+inOld, name, draft.Payload["salt"])
}

// usePeople registers people after the genesis: with a replaced key, a second one and narrow ones.
func usePeople(s shell) {
	newKey := func(file, name, role string) map[string]any {
		s.run("key new --principal %s --role %s --out %s.key"+inOld, name, role, file)
		var public struct {
			Key   string `json:"public_key"`
			Proof string
		}
		s.must(json.Unmarshal([]byte(s.read(file+".json")), &public))
		return map[string]any{"principal": name, "public_key": public.Key, "proof": public.Proof}
	}
	for name, role := range map[string]string{"dora": "admin", "sunny": "provider", "windy": "provider", "town": "payer"} {
		newKey(name, name, role)
		s.run("%s register %s.json"+oldAdmins, role, name)
	}
	ben, gateway, otto := newKey("ben-2", "ben", "admin"), newKey("gateway", "sunny", "provider"), newKey("otto", "otto", "oracle")
	ben["replaces"] = regexp.MustCompile(`\nid (\w+)`).FindStringSubmatch(s.read("ben.key"))[1]
	gateway["scopes"], otto["scopes"], otto["role"] = []string{"submit_reading"}, []string{"attest"}, "oracle"
	decideOld(s, "register_key", ben)
	decideOld(s, "register_key", gateway)
	decideOld(s, "register_principal", otto)
	s.run("market set --market water --noun pump --unit m3 --unit-price 200" + oldAdmins)
	s.run("oracle weight --market water --oracle olga --weight 2" + oldAdmins)
	s.run("oracle weight --market water --oracle otto --weight 1" + oldAdmins)
	s.run("treasury set-house --house builders --member dora=2 --member otto=1" + oldAdmins)
	s.run("market set --market energy --unit-price 30 --activation-epoch 100000" + oldAdmins)
}

func attestOld(s shell, market string) {
	var open []struct{ Number string }
	s.must(json.Unmarshal([]byte(s.run("oracle readings --json --key olga.key --market %s"+inOld, market)), &open))
	s.run("oracle attest --key olga.key --yes --market %s --from %s --to %s"+inOld, market, open[0].Number, open[len(open)-1].Number)
}

// useMoney settles readings and makes payments. It leaves one thing of each kind open.
func useMoney(s shell) (withdrawal, draft string) {
	now := time.Now()
	reading := func(provider, meter, register string, hoursAgo int) {
		s.run("energy submit-reading --key %s.key --meter %s --register %s --measured-at %s"+inOld, provider, meter, register,
			now.Add(-time.Duration(hoursAgo)*time.Hour).UTC().Format(time.RFC3339))
	}
	meters := "meter,provider,payer,capacity,interval,decimals\nroof-1,sunny,city,50,30m,3\nroof-2,sunny,town,50,30m,3\nroof-3,sunny,city,50,30m,3\nidle,sunny,city,50,30m,3\n"
	for i := range fleet {
		meters += fmt.Sprintf("mill-%d,windy,city,50,1h,0\n", i)
	}
	s.write("meters.csv", meters)
	s.run("meter register --market energy --file meters.csv" + oldAdmins)
	s.run("deposit --account payer/city --amount 100000 --reference Bank~1" + oldAdmins)
	s.run("deposit --account treasury --amount 5000 --reference bank~2" + oldAdmins)
	for i := range fleet {
		reading("windy", fmt.Sprint("mill-", i), fmt.Sprint(i), 9)
	}
	reading("sunny", "roof-1", "1200.000", 9)
	reading("sunny", "roof-1", "1243.500", 8)
	reading("sunny", "roof-2", "10.000", 9)
	reading("sunny", "roof-2", "20.000", 8)
	reading("sunny", "roof-3", "999.000", 9)
	attestOld(s, "energy")
	decideOld(s, "rebase_meter", map[string]any{"meter": "roof-3", "register": "5000", "measured_at": now.Add(-7 * time.Hour).UnixMilli(), "reason": "swap"})

	id := func(out string) string {
		return regexp.MustCompile(`"id": ?"([0-9a-f]{64})`).FindStringSubmatch(out)[1]
	}
	propose := func(amount int) string {
		s.write("payment.json", fmt.Sprintf(`{"title": "repair", "amount": "%d", "destination": "provider/windy"}`, amount))
		return id(s.run("treasury submit payment.json --json --key ann.key --yes" + inOld))
	}
	paid := propose(300)
	s.run("treasury open %s --key ann.key --yes"+inOld, paid)
	s.run("treasury vote %s --verdict approve --key ann.key --yes"+inOld, paid)
	s.run("treasury vote %s --verdict approve --key cleo.key --yes"+inOld, paid)
	s.rig().Await("treasury list --status finalized --json --key ann.key"+inOld, paid)
	s.rig().Await("receipt get --settlement 1 --key ann.key"+inOld, "extra eyJraW5kIjoicmVsZWFz") // its release
	withdrawal, draft = id(s.run("treasury withdraw --amount 20 --payee Sunny --json --key sunny.key --yes"+inOld)), propose(5)
	reading("sunny", "roof-1", "1250.010", 6)
	s.run("treasury pause --scope treasury --reason moving --key ann.key --yes" + inOld)
	return withdrawal, draft
}
