package witness

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// ServerConfig configures a [Server].
type ServerConfig struct {
	Dir string // has the newest checkpoint of each log
	// Name and Key are those of the node's cosigner. The name begins with the id of its cluster.
	Name     string
	Key      ed25519.PrivateKey
	Clock    func() time.Time
	Policies []proof.PolicyFile // of the logs to witness
}

// A Server is a witness for other logs.
type Server struct {
	config ServerConfig
	logs   map[string]*knownLog // by origin
}

// A knownLog is a log that the server witnesses.
type knownLog struct {
	policy proof.PolicyFile
	path   string

	mu     sync.Mutex
	newest proof.Checkpoint // it is on disk
}

// OpenServer reads the checkpoints that the server has cosigned in earlier runs.
func OpenServer(config ServerConfig) (*Server, error) {
	if err := os.MkdirAll(config.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the directory of witnessed logs: %w", err)
	}
	s := &Server{config: config, logs: map[string]*knownLog{}}
	cluster, _, _ := strings.Cut(config.Name, "/")
	for _, policy := range config.Policies {
		for _, l := range policy.Logs {
			// The same key cosigns the node's own journal, and must do so only for roots that the node has computed.
			if strings.HasPrefix(l.Origin, cluster) {
				return nil, fmt.Errorf("%s is this node's own journal: name the policy of another cluster", l.Origin)
			}
			if s.logs[l.Origin] != nil {
				return nil, fmt.Errorf("two policies name the log %s: keep only the newer one", l.Origin)
			}
			known := &knownLog{policy: policy, path: filepath.Join(config.Dir, fmt.Sprintf("%x", sha256.Sum256([]byte(l.Origin))))}
			if err := known.read(l); err != nil {
				return nil, err
			}
			s.logs[l.Origin] = known
		}
	}
	return s, nil
}

// read reads the newest checkpoint. Only the log's signature must fit, since its committee may have changed.
func (k *knownLog) read(l proof.Log) error {
	note, err := os.ReadFile(k.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		k.newest, _, err = proof.PolicyFile{Logs: []proof.Log{l}, Quorum: proof.NoQuorum}.VerifyCheckpoint(note)
	}
	if err != nil {
		return fmt.Errorf("read the newest checkpoint of %s in %s: %w; without it this node could cosign a second history, so tell that log's admins before you remove the file",
			l.Origin, k.path, err)
	}
	return nil
}

// Key returns the verifier key of the server.
func (s *Server) Key() string {
	return proof.CosignerVKey(s.config.Name, [32]byte(s.config.Key[ed25519.SeedSize:]))
}

// Logs returns the newest checkpoint of each log, ordered by origin. Its size is 0 if none has come.
func (s *Server) Logs() []proof.Checkpoint {
	var out []proof.Checkpoint
	for origin, l := range s.logs {
		l.mu.Lock()
		out = append(out, proof.Checkpoint{Origin: origin, Size: l.newest.Size, Root: l.newest.Root})
		l.mu.Unlock()
	}
	slices.SortFunc(out, func(a, b proof.Checkpoint) int { return strings.Compare(a.Origin, b.Origin) })
	return out
}

// AddCheckpoint answers the body of a request with a signature line, or with a [*Refusal]. The checkpoint is on
// disk before it is cosigned.
func (s *Server) AddCheckpoint(body []byte) (line string, err error) {
	r, err := parseRequest(body)
	if err != nil {
		return "", &Refusal{Status: http.StatusBadRequest, Detail: err.Error()}
	}
	cp, err := proof.ReadCheckpoint(r.note)
	if err != nil {
		return "", &Refusal{Status: http.StatusBadRequest, Detail: err.Error()}
	}
	l := s.logs[cp.Origin]
	if l == nil {
		return "", &Refusal{Status: http.StatusNotFound}
	}
	if _, _, err := l.policy.VerifyCheckpoint(r.note); err != nil {
		return "", &Refusal{Status: http.StatusForbidden, Detail: err.Error()}
	}
	if err := l.advance(r, cp); err != nil {
		return "", err
	}
	return proof.Cosign(s.config.Name, s.config.Key, uint64(s.config.Clock().Unix()), cp).Line(), nil
}

// advance makes a checkpoint the newest one if it continues that.
func (k *knownLog) advance(r request, cp proof.Checkpoint) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case r.old > cp.Size:
		return &Refusal{Status: http.StatusBadRequest, Detail: "the old size is above that of the checkpoint"}
	case r.old != k.newest.Size:
		return &Refusal{Status: http.StatusConflict, Size: k.newest.Size}
	case r.old == 0 && len(r.proof) > 0,
		r.old > 0 && tlog.CheckTree(r.proof, int64(cp.Size), cp.Root, int64(r.old), k.newest.Root) != nil,
		cp.Size == 0 && cp.Root != sha256.Sum256(nil):
		return &Refusal{Status: http.StatusUnprocessableEntity}
	case cp.Size == r.old:
		return nil
	}
	if err := cosign.WriteFile(k.path, r.note); err != nil {
		return fmt.Errorf("save the checkpoint of %s: %w", cp.Origin, err)
	}
	k.newest = cp
	return nil
}
