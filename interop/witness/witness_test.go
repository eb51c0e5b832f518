package witness

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"testing"

	"filippo.io/torchwood"
	"github.com/transparency-dev/tessera/api"
	"github.com/transparency-dev/tessera/client"
	"github.com/transparency-dev/tessera/fsck"
	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

func TestLitewitnessAndFsck(t *testing.T) {
	if *program == "" {
		t.Skip("SKIPPED: -program names no binary")
	}
	r := rig{t, t.TempDir()}
	addresses := r.addresses(7)
	r.startCluster(addresses, "")
	var list struct {
		LogKey string `json:"log_key"`
	}
	r.check(json.Unmarshal(r.run("witness list --json --genesis genesis.json"), &list))
	key := r.startLitewitness(addresses[6], list.LogKey)
	r.run(fmt.Sprintf("witness set --witness %s@http://%s --required 1 --submit --yes", key, addresses[6]) + asAdmin)
	policy, err := torchwood.ParsePolicy(r.run("policy get --genesis genesis.json"))
	r.check(err)

	// The second round continues the witness's checkpoint and the mirror, and fills a tile.
	for round, deposits := range []int{1, 90} {
		var last struct{ Receipts []json.Number }
		for i := range deposits {
			r.check(json.Unmarshal(r.run(fmt.Sprintf("deposit --account treasury --amount 1.00 --reference r%d-%d --submit --yes --json", round, i)+asAdmin), &last))
		}
		r.checkReceipt(policy, r.run("receipt get "+last.Receipts[0].String()+asAdmin))
		r.run("mirror private --entries" + asAdmin)
		r.check(r.fsck(list.LogKey))
	}
	mirrored, err := torchwood.ParsePolicy(r.read("private/policy"))
	r.check(err)
	_, _, err = torchwood.VerifyCheckpoint(r.read("private/checkpoint"), mirrored)
	r.check(err)

	bundle := r.read("private/tile/entries/000")
	bundle[len(bundle)-1]++
	r.check(os.WriteFile(r.path("private/tile/entries/000"), bundle, 0o600))
	if r.fsck(list.LogKey) == nil {
		t.Error("fsck accepts an altered leaf")
	}
}

// checkReceipt checks that torchwood accepts a receipt, and only with the cosignature of the witness.
func (r rig) checkReceipt(policy torchwood.Policy, file []byte) {
	r.Helper()
	leaf, err := torchwood.ProofExtraData(file)
	r.check(err)
	r.check(torchwood.VerifyProof(policy, tlog.RecordHash(leaf), file))
	without, _, _ := bytes.Cut(file, []byte("— witness.example "))
	if torchwood.VerifyProof(policy, tlog.RecordHash(leaf), without) == nil {
		r.Error("the policy does not require the witness")
	}
}

// fsck checks the mirror through a web server. It calls the library, because the command does not report a failure in
// its exit status.
func (r rig) fsck(logKey string) error {
	server := httptest.NewServer(http.FileServer(http.Dir(r.path("private"))))
	defer server.Close()
	address, err := url.Parse(server.URL)
	r.check(err)
	fetcher, err := client.NewHTTPFetcher(address, nil)
	r.check(err)
	verifier, err := note.NewVerifier(logKey)
	r.check(err)
	// Each worker ends at its first finding, and the check hangs when none is left.
	return fsck.New(verifier.Name(), verifier, fetcher, hashLeaves, fsck.Opts{N: 16}).Check(r.Context())
}

func hashLeaves(data []byte) (hashes [][]byte, err error) {
	var bundle api.EntryBundle
	err = bundle.UnmarshalText(data)
	for _, leaf := range bundle.Entries {
		h := tlog.RecordHash(leaf)
		hashes = append(hashes, h[:])
	}
	return hashes, err
}
