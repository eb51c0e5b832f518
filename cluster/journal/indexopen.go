package journal

import (
	"errors"
	"path/filepath"
	"slices"
)

// openMarked opens a file that the mark names.
func (ix *index) openMarked(number uint64, suffix string) (*run, error) {
	path, name := ix.paths(number, suffix)
	r, err := openRun(path, name, number)
	if err != nil {
		return nil, asDamage(err, name, 0)
	}
	return r, nil
}

// load opens the files that the mark names.
func (ix *index) load(m mark) error {
	for _, mr := range m.runs {
		ix.next = max(ix.next, mr.number+1)
		if err := ix.loadRun(mr); err != nil && !ix.keepLost(mr, err) {
			return err
		}
	}
	if m.generation == "" {
		return nil
	}
	// The next mark has another generation file. So it names a run without a file, which stands for the lost rows.
	if err := ix.loadGeneration(m.generation); err != nil && !ix.keepLost(markRun{number: ix.takeNumber()}, err) {
		return err
	}
	return nil
}

func (ix *index) loadRun(mr markRun) error {
	r, err := ix.openMarked(mr.number, runSuffix)
	if err != nil {
		return err
	}
	if r.sum != mr.sum {
		return errors.Join(&DamagedError{File: r.name, Problem: "the mark names another run"}, r.close())
	}
	ix.runs = append(ix.runs, r)
	return nil
}

// keepLost adds a run in which every look-up fails with some damage. It reports false if the opening must fail instead.
func (ix *index) keepLost(mr markRun, damage error) bool {
	if !ix.repairs || !IsRepairable(damage) {
		return false
	}
	r := &run{number: mr.number, sum: mr.sum}
	r.path, r.name = ix.paths(mr.number, runSuffix)
	_ = r.remember(damage) // it returns its argument
	ix.runs = append(ix.runs, r)
	return true
}

// loadGeneration reads the rows of a generation file into memory. The file has the
// format of a run.
func (ix *index) loadGeneration(file string) error {
	number, ok := parseNumbered(file, genSuffix)
	if !ok {
		return &DamagedError{File: markName, Problem: "the name of the generation file is invalid"}
	}
	ix.next = max(ix.next, number+1)
	r, err := ix.openMarked(number, genSuffix)
	if err != nil {
		return err
	}
	defer r.file.Close()
	for it := (&runReader{run: r}); ; {
		row, ok, err := it.read()
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		ix.current.add(row)
	}
	ix.saved = savedGeneration{file, ix.current, len(ix.current.rows)}
	return nil
}

// leftovers returns the files that the mark does not name.
func (ix *index) leftovers(m mark) (paths []string, err error) {
	entries, err := readDir(ix.dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		name := e.Name()
		number, isRun := parseNumbered(name, runSuffix)
		_, isGen := parseNumbered(name, genSuffix)
		named := name == m.generation ||
			(isRun && slices.ContainsFunc(m.runs, func(r markRun) bool { return r.number == number }))
		isTemp := filepath.Ext(name) == tempSuffix
		if (isRun || isGen || isTemp) && !named {
			paths = append(paths, filepath.Join(ix.dir, name))
		}
	}
	return paths, nil
}
