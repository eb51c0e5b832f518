package sampling

import (
	"crypto"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/filename"
	"github.com/tallyvault/tallyvault/internal/private"
)

// KeySuffix follows the name of a key in that of the folder in which older releases keep its answers.
const KeySuffix = ".samples"

// Store is the folder with one person's records for one cluster.
type Store struct {
	Dir string
	Key string // path of her key
}

func (st Store) folder(kind, name string) string {
	return filepath.Join(st.Dir, kind, filename.OfID(name))
}

func fileName(s *claim.Sample) string { return s.ReadingsHash()[:16] + ".json" }

// ErrRedraw concerns a request that shares a meter with an answered one.
var ErrRedraw = errors.New("its readings have changed since, or this request selects other rows. That can be a way to escape the first sample")

// AnsweredError concerns a second request for the same readings.
type AnsweredError struct {
	Path string // of the first answer
}

func (AnsweredError) Error() string {
	return "you have answered another request for these readings, and a second answer would let the verifier choose"
}

// answerFolders returns the folders that can have the answers for a payer or a claim. Those of older releases lie beside
// the key, under the name that it had before any rotation.
func (st Store) answerFolders(name string) []string {
	folders := []string{st.folder("answers", name), filepath.Join(st.Key+KeySuffix, name)}
	beside, _ := os.ReadDir(filepath.Dir(st.Key)) // a folder of keys may forbid a listing
	for _, e := range beside {
		folder := filepath.Join(filepath.Dir(st.Key), e.Name(), name)
		if strings.HasSuffix(e.Name(), KeySuffix) && exists(folder) && !slices.Contains(folders, folder) {
			folders = append(folders, folder)
		}
	}
	return folders
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// HasAnswers reports whether a payer has answered any request on this computer.
func (st Store) HasAnswers(payer string) bool {
	return slices.ContainsFunc(st.answerFolders(payer), exists)
}

// overlapping returns the answers that share a meter with a request.
func (st Store) overlapping(s *claim.Sample) (answers []File, err error) {
	for _, folder := range st.answerFolders(s.Claim) {
		files, err := ReadFolder(userfiles.Disk{}, folder)
		if err != nil {
			return nil, fmt.Errorf("reading your earlier answers: %w", err)
		}
		answers = append(answers, files...)
	}
	return slices.DeleteFunc(Distinct(answers), func(f File) bool { return !f.Overlaps(s) }), nil
}

// Answer returns the answer to a request, after it is stored. A second answer would let the verifier choose between two
// samples, and the same number for another request would let her search for a secret that suits her.
func (st Store) Answer(request *claim.Sample, key crypto.Signer, redraw bool) (*claim.Sample, error) {
	answers, err := st.overlapping(request)
	if err != nil {
		return nil, err
	}
	earlier := len(answers)
	for _, kept := range answers {
		if kept.Verifier == request.Verifier {
			return kept.Sample, nil
		}
		if kept.ReadingsHash() == request.ReadingsHash() {
			return nil, AnsweredError{kept.Path}
		}
		earlier = max(earlier, kept.Earlier+1)
	}
	if earlier > 0 && !redraw {
		return nil, fmt.Errorf("you have answered for %s before, and %w", request.Claim, ErrRedraw)
	}
	var number [32]byte
	_, _ = rand.Read(number[:]) // never fails
	s := new(*request)
	if err := s.Answer(key, number, earlier); err != nil {
		return nil, err
	}
	folder := st.folder("answers", s.Claim)
	if err := private.MkdirAll(folder); err != nil {
		return nil, err
	}
	return s, smallfile.Create(filepath.Join(folder, fileName(s)), Text(s))
}
