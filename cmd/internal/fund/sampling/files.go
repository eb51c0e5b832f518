package sampling

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// maxFile limits a sample, and maxRecord a verifier's record, in bytes.
const (
	maxFile   = 64 << 20
	maxRecord = 1 << 30
)

// ErrChanged concerns a sample whose parts do not fit together.
var ErrChanged = errors.New("the sample is not valid")

var errOtherFile = errors.New("no sample")

// File is a sample with its path.
type File struct {
	*claim.Sample
	In   userfiles.Store
	Path string
}

// Text returns the content of a sample's file.
func Text(s *claim.Sample) *bytes.Reader {
	text, _ := json.MarshalIndent(s, "", " ") // it has only texts and numbers
	return bytes.NewReader(append(text, '\n'))
}

// Save writes the file, which may exist.
func (f File) Save() error { return f.In.Replace(f.Path, Text(f.Sample)) }

// ReadFile reads a sample, and checks the parts that it has.
func ReadFile(in userfiles.Store, path string) (File, error) {
	text, err := userfiles.Read(in, path, maxFile)
	if err != nil {
		return File{}, err
	}
	s := new(claim.Sample)
	err = json.Unmarshal(text, s)
	switch {
	case json.Valid(text) && s.Commitment == "" && !strings.HasPrefix(s.Format, "tallyvault sample"):
		return File{}, smallfile.NameKind(fmt.Errorf("%s is %w", path, errOtherFile), text)
	case err != nil:
		return File{}, fmt.Errorf("%s is no sample: %w", path, smallfile.NameKind(err, text))
	}
	if err := s.Check(); err != nil {
		return File{}, fmt.Errorf("%s: %w: %w", path, ErrChanged, err)
	}
	return File{s, in, path}, nil
}

// ReadFolder reads the samples in a folder, which need not exist. It skips other files, but no damaged ones.
func ReadFolder(in userfiles.Store, folder string) (files []File, err error) {
	entries, err := in.ReadDir(folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		if !isJSON(e) {
			continue
		}
		switch f, err := ReadFile(in, filepath.Join(folder, e.Name())); {
		case err == nil:
			files = append(files, f)
		case !errors.Is(err, errOtherFile):
			return nil, err
		}
	}
	return Distinct(files), nil
}

func isJSON(e fs.DirEntry) bool {
	return !e.IsDir() && !strings.HasPrefix(e.Name(), ".") && strings.EqualFold(filepath.Ext(e.Name()), ".json")
}

// Distinct returns each sample once, at its latest step. A mail program saves an answer beside its request.
func Distinct(files []File) (distinct []File) {
	for _, f := range files {
		i := slices.IndexFunc(distinct, f.isCopyOf)
		if i < 0 {
			distinct = append(distinct, f)
		} else if len(f.Number+f.Secret) > len(distinct[i].Number+distinct[i].Secret) {
			distinct[i] = f
		}
	}
	return distinct
}

func (f File) isCopyOf(other File) bool {
	hasOtherAnswer := f.Number != "" && other.Number != "" && f.Number != other.Number
	return f.Verifier == other.Verifier && !hasOtherAnswer
}
