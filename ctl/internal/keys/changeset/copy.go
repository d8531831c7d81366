package changeset

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Copy is the copy of one key's value and lease to another key. From and To must differ.
type Copy struct {
	From, To  string
	Move      bool // delete From in the same transaction
	Overwrite bool // accept an existing key To
}

// Copy writes c in one transaction, and returns a revision at which c was in effect, and the lease of the new key, or 0.
// The transaction fails with a ConflictError if another client has changed a key that c writes or deletes.
func (s Store) Copy(ctx context.Context, c Copy) (revision, lease int64, err error) {
	t, lease, err := s.planCopy(ctx, c)
	if err != nil {
		return 0, 0, err
	}
	var r Result
	err = s.commit(ctx, t, &r)
	return r.Revision, lease, err
}

func (s Store) planCopy(ctx context.Context, c Copy) (t step, lease int64, err error) {
	found, revision, err := s.lookUp(ctx, []string{c.From, c.To}, 0)
	if err != nil {
		return step{}, 0, err
	}
	source, target := found[0], found[1]
	switch {
	case source == nil:
		return step{}, 0, fmt.Errorf("the key %s doesn't exist: check its name, or see --help for the keys with a prefix", Text(c.From))
	case target != nil && !c.Overwrite:
		return step{}, 0, fmt.Errorf("the key %s exists: pass --overwrite to replace its value", Text(c.To))
	}
	changes := []Change{{Key: c.To, Old: target, New: &Entry{Key: c.To, Value: source.Value, Lease: source.Lease}}}
	if c.Move {
		changes = append(changes, Change{Key: c.From, Old: source})
	}
	slices.SortFunc(changes, func(a, b Change) int { return strings.Compare(a.Key, b.Key) })
	return step{plan: &Plan{Revision: revision, Changes: changes}, to: len(changes)}, source.Lease, nil
}
