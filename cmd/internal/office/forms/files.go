package forms

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime/multipart"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/internal/limited"
)

const (
	// MaxUpload bounds the files of one form as the browser sends them, in bytes.
	MaxUpload = 64 << 20
	// maxFiles bounds the files of one form in memory, unpacked and with those that its verb writes, in bytes.
	maxFiles = 1 << 30
	// maxSamples bounds the files in one archive of samples.
	maxSamples = 1_000
)

// receive stores the files of a field, and returns the paths for the command line.
func (f *Filled) receive(field Field, uploads []*multipart.FileHeader) (paths []string, err error) {
	if field.Kind == File && len(uploads) > 1 {
		return nil, errors.New("choose one file")
	}
	for _, upload := range uploads {
		name := baseName(upload.Filename)
		content, err := contentOf(upload)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		f.digests = append(f.digests, fmt.Sprintf("%s %x", name, sha256.Sum256(content)))
		if field.Kind == Samples {
			paths = []string{field.Name}
			err = f.addSamples(field.Name, name, content)
		} else {
			paths = append(paths, name)
			err = f.Files.Give(name, bytes.NewReader(content))
		}
		if errors.Is(err, fs.ErrExist) {
			err = errors.New("the form has another file of this name, so choose it once or rename it")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return paths, nil
}

func contentOf(upload *multipart.FileHeader) ([]byte, error) {
	if upload.Size == 0 {
		return nil, errors.New("the file is empty, so save or download it again")
	}
	file, err := upload.Open()
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // it is in memory
	return limited.Read(file, "it", MaxUpload)
}

// baseName returns the name of a file without its folders. A verb would take a dash for standard input.
func baseName(name string) string {
	name = path.Base(strings.ReplaceAll(strings.ToValidUTF8(name, "?"), `\`, "/"))
	if strings.Trim(name, "-./") == "" {
		return "file"
	}
	return name
}

// addSamples puts a sample, or those of an archive, into a folder. That goes to other people, so it takes no other file.
func (f *Filled) addSamples(folder, name string, content []byte) error {
	if isSampleName(name) {
		return f.addSample(folder, name, bytes.NewReader(content))
	}
	errNone := errors.New("it has no sample: choose the zip archive or the .json files of the samples")
	if !bytes.HasPrefix(content, []byte("PK")) {
		return errNone
	}
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return fmt.Errorf("the archive is corrupt, so ask its sender for it again: %w", err)
	}
	entries := slices.DeleteFunc(archive.File, func(e *zip.File) bool { return !isSampleName(baseName(e.Name)) })
	switch {
	case len(entries) == 0:
		return errNone
	case len(entries) > maxSamples:
		return fmt.Errorf("it has more than %d samples: split it", maxSamples)
	}
	for _, entry := range entries {
		file, err := entry.Open()
		if err != nil {
			return err
		}
		if err := errors.Join(f.addSample(folder, baseName(entry.Name), file), file.Close()); err != nil {
			return err
		}
	}
	return nil
}

func isSampleName(name string) bool {
	return strings.EqualFold(path.Ext(name), ".json") && !strings.HasPrefix(name, ".")
}

// addSample stores a file under a free name. A request and its answer have the same one, and the verb takes the later step.
func (f *Filled) addSample(folder, name string, file io.Reader) error {
	content, err := limited.Read(file, name, MaxUpload)
	if err != nil {
		return err
	}
	free := name
	for n := 2; ; n++ {
		if err := f.Files.Give(path.Join(folder, free), bytes.NewReader(content)); !errors.Is(err, fs.ErrExist) {
			return err
		}
		free = fmt.Sprintf("%d-%s", n, name)
	}
}

// A Download is a file that a verb has written.
type Download struct {
	Name    string
	Content []byte
}

// Downloads returns the files that the verb has written. A folder becomes a zip archive.
func (f *Filled) Downloads() (list []Download, err error) {
	for _, name := range f.Files.Written() {
		one := Download{Name: name}
		if entries, notFolder := f.Files.ReadDir(name); notFolder == nil {
			one.Name += ".zip"
			one.Content, err = f.pack(name, entries)
		} else {
			one.Content, err = userfiles.Read(f.Files, name, maxFiles)
		}
		if err != nil {
			return nil, fmt.Errorf("preparing %s: %w", one.Name, err)
		}
		list = append(list, one)
	}
	return list, nil
}

// pack writes the files of a folder without that folder, which Windows and macOS add when they unpack it.
func (f *Filled) pack(folder string, entries []fs.DirEntry) ([]byte, error) {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	for _, entry := range entries {
		content, err := userfiles.Read(f.Files, path.Join(folder, entry.Name()), maxFiles)
		if err != nil {
			return nil, err
		}
		file, err := archive.CreateHeader(&zip.FileHeader{Name: entry.Name(), Method: zip.Deflate, Modified: time.Now()})
		if err != nil {
			return nil, err
		}
		if _, err := file.Write(content); err != nil {
			return nil, err
		}
	}
	err := archive.Close()
	return packed.Bytes(), err
}
