package archive

import (
	"errors"
	"slices"
)

// Verified counts the work of Verify.
type Verified struct {
	Bases   int    `json:"bases"`
	Entries uint64 `json:"entries"`
	Hashes  int    `json:"state_hashes"`
}

// Verify loads each base, replays the entries up to the next base, and compares the state with every recorded hash.
// It also fails for a copy that has branches.
func (a *Archive) Verify() (v Verified, err error) {
	if err := a.ReadHeaders(); err != nil {
		return v, err
	}
	replayed := map[[2]*file]bool{} // by first and last file, because branches share files
	for _, h := range a.withBranches() {
		// Newest first: the segments after a damaged base are then replayed from the base before it.
		for _, f := range slices.Backward(h.files) {
			files := h.filesOfBase(f)
			if files == nil || replayed[[2]*file{f, last(files)}] {
				continue
			}
			replayed[[2]*file{f, last(files)}] = true
			r, err := a.load(f)
			if err != nil {
				continue // Err reports all damage
			}
			r.allHashes = true
			_ = r.run(files)
			v = Verified{v.Bases + 1, v.Entries + r.at.Index - f.From.Index, v.Hashes + 1 + r.hashes}
		}
	}
	return v, errors.Join(a.Err(), a.checkOneLine())
}

// filesOfBase returns f and the segments up to the next base, or nil if f is not a usable base.
func (h *History) filesOfBase(f *file) []*file {
	if !f.isBase() {
		return nil
	}
	for _, s := range h.Spans {
		if i := slices.Index(s.files, f); i >= 0 {
			if next := slices.IndexFunc(s.files[i+1:], (*file).isBase); next >= 0 {
				return s.files[i : i+1+next]
			}
			return s.files[i:]
		}
	}
	return nil
}
