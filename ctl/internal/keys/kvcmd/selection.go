package kvcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
)

const patternHelp = `

A --pattern matches whole keys: * is any text without a slash, ** is any text, and a final
slash includes every key below. In an argument, * is an ordinary character.`

// patterns is the flag --pattern.
type patterns []string

// bind adds the flag, and makes the command require an argument or a pattern.
func (p *patterns) bind(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar((*[]string)(p), "pattern", nil, "also select the keys that match `PATTERN`, such as '/app/*/db/'; can be repeated")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args)+len(*p) == 0 {
			return fmt.Errorf("wrong number of arguments (got 0, want 1 or more, or --pattern); usage: %s", cmd.UseLine())
		}
		return nil
	}
}

// selection returns the arguments, as keys or prefixes, and the patterns.
func (p patterns) selection(args []string, prefix bool) (keys changeset.Selection, err error) {
	for _, arg := range args {
		if arg == "" && !prefix {
			return nil, errEmptyKey
		}
		keys = append(keys, changeset.Scope{Key: arg, Prefix: prefix})
	}
	for _, pattern := range p {
		scope, err := changeset.ParsePattern(pattern)
		if err != nil {
			return nil, usage("--pattern: %v", err)
		}
		keys = append(keys, scope)
	}
	return keys, nil
}

// adviceForEmpty returns the next step for a scope without keys.
func adviceForEmpty(scope changeset.Scope) string {
	switch {
	case scope.Pattern != "":
		return "a pattern must match whole keys, or end with a slash"
	case strings.Contains(scope.Key, "*"):
		return "to use * as a wildcard, pass --pattern " + safeguard.ShellWord(scope.Key)
	case scope.Prefix:
		return "check the prefix"
	}
	return "check the name, or pass --prefix"
}

// emptyScopes describes the scopes in which a rollback to a revision found no key.
func emptyScopes(p *changeset.Plan, revision int64) (list []string) {
	for _, scope := range p.Empty {
		list = append(list, fmt.Sprintf("no key has the %v, now or at revision %d: %s", scope, revision, adviceForEmpty(scope)))
	}
	return list
}
