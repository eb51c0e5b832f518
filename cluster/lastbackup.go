package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// A lastBackup is the content of backup.json.
type lastBackup struct {
	At int64 `json:"at,string"` // unix ms
}

// openLastBackup reads when a backup was last reported. The file only feeds a warning, so a damaged one counts as missing.
func (n *Node) openLastBackup() error {
	data, err := limited.ReadSmall(n.dir.lastBackup())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the time of the last backup: %w", err)
	}
	var last lastBackup
	if json.Unmarshal(data, &last) == nil {
		n.backupAt.Store(last.At)
	}
	return nil
}

// RecordBackup records that somebody has just completed a backup of the journal. Peers learn it with the status.
func (n *Node) RecordBackup() error {
	last := lastBackup{n.config.Clock().UnixMilli()}
	save := func() error {
		if err := writeStamped(n.dir.lastBackup(), last); err != nil {
			return fmt.Errorf("record a backup: %w", err)
		}
		n.backupAt.Store(last.At)
		return nil
	}
	err := save()
	n.storage.Report(storagefault.Operation{Part: storagefault.Notes, Name: n.dir.lastBackup(), Repeat: save}, err)
	return err
}
