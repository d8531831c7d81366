package compare

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// Against replaces etcd with a commit of Holdfast.
func (p *Plan) Against(commit string) error {
	hash, err := exec.Command("git", "rev-parse", "--verify", "--short=8", "--end-of-options", commit+"^{commit}").Output()
	if err != nil {
		return fmt.Errorf("-against: %q is not a commit of this clone; give a hash from git log", commit)
	}
	return p.setBaseline(strings.TrimSpace(string(hash)))
}

// setBaseline drops the rows that run no server, and the goals, which refer to etcd.
func (p *Plan) setBaseline(hash string) error {
	if p.published {
		return errors.New("-against: the published results compare with etcd; use make compare")
	}
	stages := map[*stage]*stage{}
	var kept []row
	for _, w := range p.rows {
		if w.stage == logs || !slices.Equal(w.stage.programs, servers) {
			continue
		}
		if stages[w.stage] == nil {
			changed := *w.stage
			changed.programs = []string{hash, ours}
			stages[w.stage] = &changed
		}
		w.stage, w.figures = stages[w.stage], slices.Clone(w.figures)
		for i := range w.figures {
			w.figures[i].goal = goal{}
		}
		kept = append(kept, w)
	}
	if len(kept) == 0 {
		return errors.New("-against: the selected rows run no server; bench/README.md lists the other rows")
	}
	p.rows, p.baseline = kept, hash
	return nil
}
