package main

import (
	"fmt"
	"os/exec"
	"strings"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

// git runs a Git command that ignores the table and the checks' own results. Saving or committing those files therefore
// outdates no pass.
func (s *session) git(args ...string) (string, error) {
	out, err := exec.Command("git", append(args, checkout.WithoutResults()...)...).Output()
	return strings.TrimRight(string(out), "\n"), err
}

// cleanCommit returns the commit that the working tree contains.
func (s *session) cleanCommit() (string, error) {
	changes, err := s.git("status", "--porcelain", "--untracked-files=all")
	if err != nil {
		return "", fmt.Errorf("git status: %w; a result must name a commit, so run the checks in a Git clone", err)
	}
	if changes != "" {
		return "", fmt.Errorf("a result must name a commit, but these files have uncommitted changes; commit or remove them:\n%s", changes)
	}
	commit, err := exec.Command("git", "rev-parse", "--short=12", "HEAD").Output()
	return strings.TrimSpace(string(commit)), err
}

// current reports whether a commit has the same files as HEAD. A commit that this clone lacks is not current.
func (s *session) current(commit string) bool {
	if commit == "" {
		return false
	}
	_, err := s.git("diff", "--quiet", "--end-of-options", commit, "HEAD")
	return err == nil
}
