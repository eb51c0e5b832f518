package sepa

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
)

const (
	maxXML   = 32 << 20 // bytes, of all files together
	maxFiles = 1_000    // in an archive
)

// Read reads the answers of a bank: an XML file, or a zip archive with several.
func Read(path string) (Answer, error) {
	file, err := smallfile.Read(path, maxXML)
	if err != nil {
		return Answer{}, err
	}
	read := readArchive
	if !bytes.HasPrefix(file, []byte("PK")) {
		read = func(file []byte) (Answer, error) { return ReadXML(bytes.NewReader(file)) }
	}
	answer, err := read(file)
	if err != nil {
		return Answer{}, fmt.Errorf("%s: %w", path, err)
	}
	return answer, nil
}

func readArchive(file []byte) (all Answer, err error) {
	archive, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return Answer{}, fmt.Errorf("reading the archive: %w", err)
	}
	if len(archive.File) > maxFiles {
		return Answer{}, fmt.Errorf("the archive has more than %d files", maxFiles)
	}
	left := int64(maxXML)
	for _, f := range archive.File {
		if f.FileInfo().IsDir() {
			continue
		}
		if !strings.EqualFold(f.Name[max(len(f.Name)-4, 0):], ".xml") {
			return Answer{}, fmt.Errorf("%s in the archive is no XML file: take it out", f.Name)
		}
		one, used, err := readPacked(f, left)
		if err != nil {
			return Answer{}, fmt.Errorf("%s in the archive: %w", f.Name, err)
		}
		all.Bookings, all.Balances, left = append(all.Bookings, one.Bookings...), append(all.Balances, one.Balances...), left-used
		if len(all.Bookings) > maxBookings {
			return Answer{}, fmt.Errorf("the archive has more than %d transactions", maxBookings)
		}
	}
	return all, nil
}

// readPacked reads a file in an archive, of which only so many bytes may be unpacked.
func readPacked(f *zip.File, most int64) (one Answer, used int64, err error) {
	packed, err := f.Open()
	if err != nil {
		return one, 0, err
	}
	defer packed.Close() //nolint:errcheck // it was only read
	limited := &io.LimitedReader{R: packed, N: most + 1}
	one, err = ReadXML(limited)
	if limited.N <= 0 {
		err = errors.New("the archive unpacks to more than 32 MiB")
	}
	return one, most + 1 - limited.N, err
}
