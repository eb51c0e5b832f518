//go:build system

package compat

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// decompressed returns the content of a .gz or .zst file.
func decompressed(t *testing.T, path string) []byte {
	t.Helper()
	packed := bytes.NewReader(read(t, path))
	var plain io.Reader
	if filepath.Ext(path) == ".gz" {
		r, err := gzip.NewReader(packed)
		must(t, err)
		plain = r
	} else {
		r, err := zstd.NewReader(packed)
		must(t, err)
		defer r.Close()
		plain = r
	}
	data, err := io.ReadAll(plain)
	must(t, err)
	return data
}

// patched applies a file of "zstd --patch-from" to the content of an archive.
func patched(t *testing.T, archive, patch string) []byte {
	t.Helper()
	r, err := zstd.NewReader(nil, zstd.WithDecoderDictRaw(0, decompressed(t, archive)))
	must(t, err)
	defer r.Close()
	data, err := r.DecodeAll(read(t, patch), nil)
	must(t, err)
	return data
}

// untar writes the directories, regular files and hard links of an archive to dir, for their owner only.
func untar(r io.Reader, dir string) error {
	to, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer to.Close()
	for archive := tar.NewReader(r); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		switch header.Typeflag {
		case tar.TypeXGlobalHeader: // git names the commit there
		case tar.TypeDir:
			err = to.MkdirAll(filepath.Clean(header.Name), 0o700)
		case tar.TypeLink: // snapshots share an image
			err = to.Link(header.Linkname, header.Name)
		case tar.TypeReg:
			var data []byte
			if data, err = io.ReadAll(archive); err == nil {
				err = to.WriteFile(header.Name, data, header.FileInfo().Mode()&0o700)
			}
		default:
			err = fmt.Errorf("%s is neither a file nor a directory", header.Name)
		}
		if err != nil {
			return err
		}
	}
}
