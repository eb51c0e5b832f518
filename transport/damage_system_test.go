//go:build system

package transport_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

// TestSystemDamagedReceipt reads a receipt while one of its bytes on the first node's disk is wrong. It has a
// committee of its own, because the node's indexes may read that byte too. The node's auditor would end the
// node if it did, so the damage waits until the auditor has left the leaf's block behind for good.
func TestSystemDamagedReceipt(t *testing.T) {
	const (
		number = 3
		block  = 256 // leaves that the journal reads and checks together
	)
	c := start(t, nil)
	c.World()
	s := &story{threeNodes: c, web: insecure(t), figures: figures{registry: c.Nodes[0].Registry}}
	_, document := s.do(t, http.MethodGet, c.Nodes[0].URL+"/openapi.json", "", nil)
	s.answers = answersOf(t, document)
	for i := 0; c.Nodes[0].Cluster.View().TreeSize() < block; i++ {
		c.Threshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1}, Reference: fmt.Sprint("filling ", i)})
	}
	c.Until("the leaf being final", func() bool { return c.Nodes[0].Cluster.FinalSize() > number })
	for range 2 { // the first audit may have begun with a shorter journal
		s.figures.first = nil
		s.awaitChange(t, "settlement_audit_balance_total")
	}
	leaf, err := s.Nodes[0].Cluster.Leaf(number)
	if err != nil {
		t.Fatal(err)
	}
	var file *os.File
	var at int64
	err = filepath.WalkDir(filepath.Join(s.Nodes[0].dir, "journal"), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || file != nil {
			return err
		}
		text, err := os.ReadFile(path)
		if i := bytes.Index(text, leaf); err == nil && i >= 0 {
			at = int64(i)
			file, err = os.OpenFile(path, os.O_RDWR, 0)
		}
		return err
	})
	if err != nil || file == nil {
		t.Fatalf("leaf %d is in no file: %v", number, err)
	}
	defer file.Close()
	write := func(b byte) {
		if _, err := file.WriteAt([]byte{b}, at); err != nil {
			t.Fatal(err)
		}
	}
	write(leaf[0] ^ 1)
	defer write(leaf[0])
	response, text := s.do(t, http.MethodGet, fmt.Sprintf("%s/v1/receipts/%d", s.Nodes[0].URL, number), s.token(t, "ada"), nil)
	if response.StatusCode != http.StatusInternalServerError {
		t.Errorf("a damaged leaf: %s %s", response.Status, text)
	}
	s.awaitChange(t, "receipt_validation_errors_total")
}
