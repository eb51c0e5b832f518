package claim

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/private"
)

func sampleFlag(purpose string) cli.Flag {
	return &cli.StringSliceFlag{Name: "sample", KeepSpace: true, Usage: "`FILE` or folder from \"claim sample\", repeatable: " + purpose}
}

// paths returns the files of a repeatable flag. The library splits each value at its commas, so this joins the parts
// again where only that names a file.
func (r *run) paths(flag string) (paths []string) {
	exists := func(parts []string) bool {
		_, err := r.files().Stat(strings.Join(parts, ","))
		return err == nil
	}
	for parts := r.c.StringSlice(flag); len(parts) > 0; {
		n := 1
		for n <= len(parts) && !exists(parts[:n]) {
			n++
		}
		if n > len(parts) {
			n, parts[0] = 1, strings.TrimSpace(parts[0])
		}
		paths, parts = append(paths, strings.Join(parts[:n], ",")), parts[n:]
	}
	return paths
}

func claimOf(f sampling.File) claim.Name {
	n, _ := claim.ParseName(f.Claim) // its reader has checked it
	return n
}

// readSamples reads one sample, or those of a folder, which must have some.
func readSamples(in userfiles.Store, path string) (files []sampling.File, isFolder bool, err error) {
	info, err := in.Stat(path)
	isFolder = err == nil && info.IsDir()
	if isFolder {
		files, err = sampling.ReadFolder(in, path)
	} else {
		files = make([]sampling.File, 1)
		files[0], err = sampling.ReadFile(in, path)
	}
	switch {
	case errors.Is(err, sampling.ErrChanged):
		err = shell.WithAdvice(err, "Ask its sender for the original file.")
	case err == nil && len(files) == 0:
		err = shell.WithAdvice(fmt.Errorf("the folder %s has no sample", path), "Pass the folder that \"claim sample\" wrote.")
	}
	return files, isFolder, err
}

// samplesOf reads the samples of some claims in a file or folder, which must have one.
func samplesOf(in userfiles.Store, path string, claims []string) ([]sampling.File, error) {
	files, isFolder, err := readSamples(in, path)
	if err != nil {
		return nil, err
	}
	first := files[0].Claim
	files = slices.DeleteFunc(files, func(f sampling.File) bool { return !slices.Contains(claims, f.Claim) })
	switch {
	case len(files) > 0:
		return files, nil
	case isFolder:
		err = fmt.Errorf("the folder %s has only samples of other claims, such as %s", path, first)
	default:
		err = fmt.Errorf("%s: it is of another claim, %s", path, first)
	}
	return nil, shell.WithAdvice(err, "Pass the right one with --sample, or omit the flag.")
}

// samples returns those of --sample for some claims, and their meters as CLAIM/METER.
func (r *run) samples(claims []string) (list []*claim.Sample, drawn map[string]bool, err error) {
	var files []sampling.File
	for _, path := range r.paths("sample") {
		more, err := samplesOf(r.files(), path, claims)
		if err != nil {
			return nil, nil, err
		}
		files = append(files, more...)
	}
	list, drawn = []*claim.Sample{}, map[string]bool{}
	for _, f := range sampling.Distinct(files) {
		meters, err := f.Draw()
		if err != nil {
			return nil, nil, shell.WithAdvice(fmt.Errorf("%s: %w", f.Path, err), "If the payer has refused this request, delete its file.")
		}
		for _, meter := range meters {
			drawn[f.Claim+"/"+meter] = true
		}
		list = append(list, f.Sample)
	}
	return list, drawn, nil
}

// recordsRoot returns the folder with the records of samples. It lies beside the key for a user without a folder for
// settings, such as a system service.
func recordsRoot(c *cli.Context) string {
	saved, err := settings.SavedFile()
	root := filepath.Join(filepath.Dir(saved), "samples")
	if err != nil || private.MkdirAll(root) != nil {
		return c.String("key") + sampling.KeySuffix
	}
	return root
}

// store returns this computer's records for the cluster.
func (r *run) store() (sampling.Store, error) {
	g, err := shell.OptionalGenesis(r.c)
	if err != nil {
		return sampling.Store{}, err
	}
	g = cmp.Or(g, &genesis.Signed{}) // a reader of public records needs none
	return sampling.Store{Dir: filepath.Join(recordsRoot(r.c), g.ClusterID()), Key: r.c.String("key")}, nil
}
