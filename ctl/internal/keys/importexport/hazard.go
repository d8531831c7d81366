package importexport

import (
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// Target describes the keys that a plan can delete.
type Target struct {
	Keys     changeset.Selection // nil if the plan deletes nothing; an import has at most one prefix
	Rollback bool                // the plan also overwrites keys that the user didn't list
	Source   string              // the subject of "... has none of them"
	Misread  bool                // a warning says that the file or its prefix probably gives wrong keys or values

	separator string           // between the parts of a key, besides /
	file      *fileformat.File // nil for a rollback
}

// Deletions returns the keys that the changes delete.
func Deletions(changes []changeset.Change) (keys []string) {
	for _, c := range changes {
		if c.New == nil {
			keys = append(keys, c.Key)
		}
	}
	return keys
}

// Hazards describes the signs that a plan comes from a typing mistake, each with the keys that it affects.
// all accepts a prefix that covers the whole store.
func (t Target) Hazards(p *changeset.Plan, all bool) (list []string) {
	for _, scope := range t.Keys {
		if scope.Prefix {
			list = append(list, t.hazardsIn(scope, p, all)...)
		}
	}
	return append(list, t.absorbed(p.Changes)...)
}

func (t Target) hazardsIn(scope changeset.Scope, p *changeset.Plan, all bool) (list []string) {
	verb := "deletes"
	if t.Rollback {
		verb = "deletes or changes"
	}
	var deleted, affected, outside []string
	kept := p.UnchangedIn[scope]
	for _, c := range p.Changes {
		switch {
		case c.Old == nil || !scope.Has(c.Key):
			continue
		case c.New == nil:
			deleted = append(deleted, c.Key)
		default:
			kept++
		}
		if c.New == nil || t.Rollback {
			affected = append(affected, c.Key)
			if scope.Pattern == "" && safeguard.SplitsName(scope.Key, c.Key, t.separator) {
				outside = append(outside, c.Key)
			}
		}
	}
	add := func(keys []string, format string, args ...any) {
		if len(keys) > 0 {
			list = append(list, fmt.Sprintf(format, args...)+" "+count(len(keys), "key")+": "+nameKeys(keys))
		}
	}
	if kept == 0 {
		add(deleted, "%s has none of the current keys with the %v, so the command deletes", t.Source, scope)
	} else if len(deleted) > kept {
		add(deleted, "%s has only %d of the %d current keys with the %v, so the command deletes", t.Source, kept, kept+len(deleted), scope)
	}
	if CoversRoot(scope) && !all {
		add(affected, "the %v can cover the whole store, and the command %s", scope, verb)
	}
	add(outside, "the %v doesn't end with a separator, so the command also %s", scope, verb)
	return list
}

func nameKeys(keys []string) string { return safeguard.NameKeys(keys, len(keys)) }

// FixedText returns a scope's key or prefix, or its pattern without the wildcards.
func FixedText(scope changeset.Scope) string {
	if scope.Pattern == "" {
		return scope.Key
	}
	return strings.ReplaceAll(scope.Pattern, "*", "")
}

// CoversRoot reports whether a prefix or pattern names nothing.
func CoversRoot(scope changeset.Scope) bool {
	return scope.Prefix && safeguard.IsRoot(FixedText(scope))
}

func count(n int, noun string) string { return cli.Plural(uint64(n), noun) }
