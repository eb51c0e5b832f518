package witness

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/dryrun"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// ServerConfig configures a [Server].
type ServerConfig struct {
	Dir string // has the newest checkpoint of each log
	// Name and Key are those of the node's cosigner. The name begins with the id of its cluster.
	Name     string
	Key      ed25519.PrivateKey
	Clock    func() time.Time
	Policies []proof.PolicyFile // of the logs to witness
	// MLDSA adds a cosignature with an ML-DSA-44 key to each answer. That key follows from the seed of Key, which
	// even a quantum computer does not find from the public key.
	MLDSA bool
	// Storage receives the result of each write. It may be nil.
	Storage *storagefault.Set
	// DryRun makes OpenServer change no file. Such a server must not serve.
	DryRun bool
}

// A Server is a witness for other logs.
type Server struct {
	config ServerConfig
	logs   map[string]*knownLog // by the hash of the origin
	mldsa  *proof.MLDSACosigner // may be nil
}

// A knownLog is a log that the server witnesses.
type knownLog struct {
	policy proof.PolicyFile
	path   string

	mu     sync.Mutex
	newest proof.Checkpoint // it is on disk
	note   []byte           // of newest, with the server's cosignatures; nil if there is none
}

// OpenServer reads the checkpoints that the server has cosigned in earlier runs.
func OpenServer(config ServerConfig) (*Server, error) {
	if err := (dryrun.Disk{Dry: config.DryRun}).MkdirAll(config.Dir); err != nil {
		return nil, fmt.Errorf("create the directory of witnessed logs: %w", err)
	}
	s := &Server{config: config, logs: map[string]*knownLog{}}
	if config.MLDSA {
		s.mldsa = proof.NewMLDSACosigner(config.Name, sha256.Sum256(append([]byte("tallyvault witness ML-DSA-44\n"), config.Key.Seed()...)))
	}
	cluster, _, _ := strings.Cut(config.Name, "/")
	for _, policy := range config.Policies {
		for i, l := range policy.Logs {
			// The same key cosigns the node's own journal, and must do so only for roots that the node has computed.
			if strings.HasPrefix(l.Origin, cluster) {
				return nil, fmt.Errorf("%q is this node's own journal: name the policy of another cluster", l.Origin)
			}
			if slices.ContainsFunc(policy.Logs[:i], func(earlier proof.Log) bool { return earlier.Origin == l.Origin }) {
				continue // another key of the same log
			}
			hash := originHash(l.Origin)
			if s.logs[hash] != nil {
				return nil, fmt.Errorf("two policies name the log %q: keep only the newer one", l.Origin)
			}
			s.logs[hash] = &knownLog{policy: policy, path: filepath.Join(config.Dir, hash), newest: proof.Checkpoint{Origin: l.Origin}}
			if err := s.read(s.logs[hash]); err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

func originHash(origin string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(origin))) }

// read reads the newest checkpoint. Only the log's signature must fit, since its committee may have changed.
func (s *Server) read(k *knownLog) error {
	origin := k.newest.Origin
	note, err := limited.ReadSmall(k.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		logs := slices.DeleteFunc(slices.Clone(k.policy.Logs), func(l proof.Log) bool { return l.Origin != origin })
		k.newest, _, err = proof.PolicyFile{Logs: logs, Quorum: proof.NoQuorum}.VerifyCheckpoint(note)
	}
	if err != nil {
		return fmt.Errorf("read the newest checkpoint of %s in %s: %w; without it this node could cosign a second history, so tell that log's admins before you remove the file",
			origin, k.path, err)
	}
	if k.note = note; !bytes.Contains(note, []byte("\n— "+s.config.Name+" ")) { // release dbe36273 saved no cosignature
		k.note = append(note, s.cosign(k.newest)...)
	}
	return nil
}

// Key returns the verifier key of the server.
func (s *Server) Key() string {
	return proof.CosignerVKey(s.config.Name, [32]byte(s.config.Key[ed25519.SeedSize:]))
}

// MLDSAKey returns its verifier key for ML-DSA-44, or "".
func (s *Server) MLDSAKey() string {
	if s.mldsa == nil {
		return ""
	}
	return s.mldsa.VKey()
}

// Checkpoint returns the newest signed note that the server has cosigned for the log whose origin has this SHA-256,
// in lower-case hex. It returns nil if there is none.
func (s *Server) Checkpoint(hash string) []byte {
	l := s.logs[hash]
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.note
}

// Logs returns the newest checkpoint of each log, ordered by origin. Its size is 0 if none has come.
func (s *Server) Logs() []proof.Checkpoint {
	var out []proof.Checkpoint
	for _, l := range s.logs {
		l.mu.Lock()
		out = append(out, l.newest)
		l.mu.Unlock()
	}
	slices.SortFunc(out, func(a, b proof.Checkpoint) int { return strings.Compare(a.Origin, b.Origin) })
	return out
}

// AddCheckpoint answers the body of a request with a signature line for each key, or with a [*Refusal]. The checkpoint is on
// disk before a cosignature leaves.
func (s *Server) AddCheckpoint(body []byte) (line string, err error) {
	r, err := parseRequest(body)
	if err != nil {
		return "", &Refusal{Status: http.StatusBadRequest, Detail: err.Error()}
	}
	cp, err := proof.ReadCheckpoint(r.note)
	if err != nil {
		return "", &Refusal{Status: http.StatusBadRequest, Detail: err.Error()}
	}
	l := s.logs[originHash(cp.Origin)]
	if l == nil {
		return "", &Refusal{Status: http.StatusNotFound}
	}
	if _, r.note, err = l.policy.VerifiedNote(r.note); err != nil {
		return "", &Refusal{Status: http.StatusForbidden, Detail: err.Error()}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.check(r, cp); err != nil {
		return "", err
	}
	lines := s.cosign(cp)
	note := append(r.note, lines...)
	if cp.Size > r.old {
		if err := save(s.config.Storage, l.path, note); err != nil {
			return "", fmt.Errorf("save the checkpoint of %s: %w", cp.Origin, err)
		}
	}
	l.newest, l.note = cp, note
	return lines, nil
}

func (s *Server) cosign(cp proof.Checkpoint) string {
	now := uint64(s.config.Clock().Unix())
	lines := proof.Cosign(s.config.Name, s.config.Key, now, cp).Line()
	if s.mldsa != nil {
		lines += s.mldsa.Cosign(now, cp)
	}
	return lines
}

// check refuses a checkpoint that does not continue the newest one.
func (k *knownLog) check(r request, cp proof.Checkpoint) error {
	switch {
	case r.old > cp.Size:
		return &Refusal{Status: http.StatusBadRequest, Detail: "the old size is above that of the checkpoint"}
	case r.old != k.newest.Size:
		return &Refusal{Status: http.StatusConflict, Size: k.newest.Size}
	case r.old == 0 && len(r.proof) > 0,
		r.old > 0 && tlog.CheckTree(r.proof, int64(cp.Size), cp.Root, int64(r.old), k.newest.Root) != nil,
		cp.Size == 0 && cp.Root != sha256.Sum256(nil):
		return &Refusal{Status: http.StatusUnprocessableEntity}
	}
	return nil
}
