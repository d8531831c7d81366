package kvcmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/importexport"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// report is a plan and its outcome.
type report struct {
	plan   *changeset.Plan
	to     int64 // the revision to which a rollback returns, or 0
	dryRun bool
	steps  bool // the user accepts several transactions
	changeset.Result
	archived
	err      error
	warnings []string // the plan's remarks and hazards
	undo     string   // the command that restores deleted keys, if any
}

// archived describes the source of a rollback from an archive. It is zero for any other change.
type archived struct {
	point   *archive.Point
	authors authors
}

// sent returns the changes that are written, or may be.
func (r report) sent() []changeset.Change {
	if unknown := (*changeset.UnknownError)(nil); errors.As(r.err, &unknown) {
		return r.plan.Changes[:r.Applied+unknown.Changes]
	}
	return r.plan.Changes[:r.Applied]
}

// before returns the latest revision that is known to precede the changes. A rollback to the plan's revision would
// also revert what other clients wrote while the user was reading the question.
func (r report) before() int64 {
	if r.Steps == 1 && !r.Verified {
		return r.Revision - 1
	}
	return r.plan.Revision
}

func (r report) outcome() string {
	switch {
	case errors.As(r.err, new(refusal)):
		return "refused"
	case r.dryRun:
		return "dry-run"
	case errors.As(r.err, new(*changeset.UnknownError)):
		return "unknown"
	case isConflict(r.err):
		return "conflict"
	case r.err != nil:
		return "failed"
	case r.Applied == 0:
		return "unchanged"
	}
	return "applied"
}

func keyObjects(keys []string) []object {
	list := []object{}
	for _, key := range keys {
		list = append(list, object{}.with("key", key))
	}
	return list
}

func (r report) object() object {
	changes := []object{}
	for _, c := range r.plan.Changes {
		changes = append(changes, changeObject(c, r.authors.of(c.Key, c.Old)))
	}
	o := object{
		"outcome": r.outcome(), "changes": changes, "unchanged": r.plan.Unchanged, "leased": keyObjects(r.plan.Leased),
		"applied": r.Applied, "transactions": r.Steps, "base_revision": r.plan.Revision, "revision": max(r.Revision, r.plan.Revision),
		"warnings": append([]string{}, r.warnings...), "undo": r.undo,
		"expiring": keyObjects(r.plan.Expiring), "overwritten": keyObjects(r.Overwritten),
	}
	if r.to != 0 {
		o["to_revision"] = r.to
	}
	if r.point != nil {
		o["point"] = r.point
	}
	return o
}

func (r report) print(out *cli.Printer) error {
	if out.JSON {
		return out.Print(r.object(), "")
	}
	if r.dryRun {
		for _, c := range r.plan.Changes {
			if err := printChange(out.W, c, r.authors.of(c.Key, c.Old)); err != nil {
				return err
			}
		}
	}
	if r.err != nil {
		return nil // the error has the outcome
	}
	_, err := fmt.Fprintln(out.W, r.summary(tallyOf(r.plan.Changes)))
	return err
}

func (r report) summary(changes tally) string {
	var lines []string
	if r.point != nil {
		lines = append(lines, fmt.Sprintf("From the archive: %v.", r.point))
	}
	if by := r.authors.newest(r.plan.Changes); by != nil {
		lines = append(lines, fmt.Sprintf("Last archived change of these keys: %v.", by))
	}
	counts := changes.String()
	if r.plan.Unchanged > 0 {
		counts += fmt.Sprintf(", %d unchanged", r.plan.Unchanged)
	}
	switch {
	case r.Applied == 0 && len(changes) == 0:
		lines = append(lines, fmt.Sprintf("Nothing to write at revision %d: %s unchanged.", r.plan.Revision, count(r.plan.Unchanged, "key")))
	case r.dryRun:
		lines = append(lines, fmt.Sprintf("Dry run at revision %d: %s. Nothing was written.", r.plan.Revision, counts))
	default:
		lines = append(lines, fmt.Sprintf("Revision %d: %s, in %s. The state before is revision %d.", r.Revision, counts, count(r.Steps, "transaction"), r.before()))
	}
	if r.dryRun && !r.steps && r.plan.ManyChanges() {
		lines = append(lines, "With the server's default --max-txn-ops, writing these changes needs --in-steps.")
	}
	if r.Verified {
		lines = append(lines, "A transaction returned an error or no response, but a later read showed all of its changes.")
	}
	if n := len(r.plan.Leased); n > 0 {
		lines = append(lines, fmt.Sprintf("Left alone: %s with a lease (%s). Pass --leased to include such keys.", count(n, "key"), changeset.NameKeys(r.plan.Leased)))
	}
	if keys := importexport.Deletions(r.sent()); len(keys) > 0 {
		undo := "To undo: " + r.undo
		if r.undo == "" {
			undo = "No command line can list the changed keys for an undo. A rollback of their prefix also reverts later writes, so preview it with --dry-run."
		}
		lines = append(lines, "Deleted: "+nameKeys(keys), undo)
	}
	return strings.Join(lines, "\n")
}
