package transport

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/keyuse"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/internal/wait"
)

const (
	activityName = "key-activity.json"
	// activityEvery is the time between two writes of the file. Besides, the violations of each principal cause at most
	// two writes an hour.
	activityEvery = 30 * time.Second
	// maxActivityBytes is well above the size that the limits of violations and uses allow.
	maxActivityBytes = 32 << 20
)

// keyActivity is the content of key-activity.json: all that a node has noticed about keys, and that its log lacks.
type keyActivity struct {
	Violations savedViolations `json:"violations"`
	Uses       []keyuse.Use    `json:"uses"`
}

// activityFile orders the writes of the file.
type activityFile struct {
	mu      sync.Mutex
	written []byte
}

func (srv *Server) activityPath() string { return filepath.Join(srv.config.Dir, activityName) }

// recordKeyUse records an authenticated request.
func (srv *Server) recordKeyUse(operation string, id envelope.KeyID) {
	node, work := srv.config.Node, keyuse.General
	if operation == reportBackup {
		work = keyuse.Backup
	}
	if key, known := node.View().Key(id); known {
		node.KeyUses().Read(key, work, node.Time().UnixMilli())
	}
}

// restoreActivity reads the file. It only feeds warnings, so a damaged one does not stop the node.
func (srv *Server) restoreActivity() {
	var saved keyActivity
	data, err := limited.ReadFile(srv.activityPath(), maxActivityBytes)
	if err == nil {
		err = json.Unmarshal(data, &saved)
	}
	switch {
	case err == nil:
		srv.violations.restore(saved.Violations)
		srv.config.Node.KeyUses().Restore(saved.Uses)
	case !errors.Is(err, fs.ErrNotExist):
		srv.config.Logger.Warn("the record of violations and expiring keys is unreadable, and begins anew", "file", srv.activityPath(), "error", err)
	}
}

// keepActivity saves the file at intervals, and once more when ctx ends.
func (srv *Server) keepActivity(ctx context.Context) {
	for wait.Sleep(ctx, activityEvery) == nil {
		srv.saveActivity()
	}
	srv.saveActivity()
}

// saveActivity writes the file if its content has changed. After an error, the next interval repeats the write.
func (srv *Server) saveActivity() {
	srv.activity.mu.Lock()
	defer srv.activity.mu.Unlock()
	node := srv.config.Node
	data, err := format.MarshalJSON(format.First, keyActivity{srv.violations.saved(), node.KeyUses().All(node.View(), node.Time().UnixMilli())})
	if err == nil && !bytes.Equal(data, srv.activity.written) {
		err = durable.Replace(srv.activityPath(), data, durable.Private)
	}
	if err == nil {
		srv.activity.written = data
	}
	node.Storage().Report(storagefault.Operation{Part: storagefault.Notes, Name: srv.activityPath()}, err)
}
