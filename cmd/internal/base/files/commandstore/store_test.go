package commandstore

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func signedCommand(nonce uint64) envelope.Envelope {
	e := command.Unsigned("open", fsm.Open{Header: command.Headers{Now: time.UnixMilli(1)}.Single("14", nonce, nil)})
	e.Signatures = []envelope.Signature{{}}
	return e
}

func storeWithRecord(t *testing.T) (Dir, *Record) {
	d := Dir(t.TempDir())
	r, err := d.Put(signedCommand(1))
	if err != nil {
		t.Fatal(err)
	}
	return d, r
}

func TestARecordBelongsToOneRun(t *testing.T) {
	d, first := storeWithRecord(t)
	if others, err := private.OthersAt(first.Path); err != nil || others.Use {
		t.Errorf("others have %+v, %v", others, err)
	}
	if found, _ := d.Abandoned(); len(found) > 0 || d.Record(first.Signed).Claim() {
		t.Fatal("the record of a running command is free")
	}
	first.Release()
	found, _ := d.Abandoned()
	if len(found) != 1 || !bytes.Equal(found[0].Signed.JSON(), first.Signed.JSON()) {
		t.Fatalf("found %v", found)
	}
	if !found[0].Claim() || first.Claim() {
		t.Fatal("want exactly one claim")
	}
	if err := found[0].Remove(); err != nil || first.Claim() {
		t.Fatalf("the record is not removed: %v", err)
	}
	if files, _ := os.ReadDir(string(d)); len(files) > 0 {
		t.Errorf("left: %v", files)
	}
}

func TestACorruptRecordIsReportedOnce(t *testing.T) {
	for _, text := range [][]byte{nil, signedCommand(1).JSON()[:40], signedCommand(2).JSON()} {
		d, r := storeWithRecord(t)
		r.Release()
		if err := os.WriteFile(r.Path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		for _, want := range []int{1, 0} {
			if found, unreadable := d.Abandoned(); len(found) > 0 || len(unreadable) != want {
				t.Errorf("%q: %v, %v", text, found, unreadable)
			}
		}
	}
}

func TestAnOldRecordIsRemoved(t *testing.T) {
	d, r := storeWithRecord(t)
	r.Release()
	old := time.Now().Add(-retention - time.Hour)
	if err := os.Chtimes(r.Path, old, old); err != nil {
		t.Fatal(err)
	}
	if found, _ := d.Abandoned(); len(found) > 0 || r.exists() {
		t.Errorf("found %v", found)
	}
}
