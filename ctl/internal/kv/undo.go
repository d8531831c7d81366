package kv

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// undoBytesMax is the size of restored keys and values up to which one transaction is within the server's default limit.
const undoBytesMax = 1 << 20

// undoCommand returns the command that returns a selection to its state before the changes, at revision before. It
// returns "" if the changes delete nothing, or if no argument can name a scope.
func (f *changeFlags) undoCommand(cmd *cobra.Command, keys keyspace.Selection, changes []keyspace.Change, before int64) string {
	if len(deletions(changes)) == 0 || slices.ContainsFunc(keys, func(s keyspace.Scope) bool { return strings.Contains(s.Key, "\x00") }) {
		return ""
	}
	var bytes int
	for _, c := range changes {
		if bytes += 2 * len(c.Key); c.Old != nil {
			bytes += len(c.Old.Value)
		}
	}
	var args, flags []string
	add := func(needed bool, words ...string) {
		if needed {
			flags = append(flags, words...)
		}
	}
	for _, scope := range keys {
		if add(scope.Pattern != "", "--pattern", scope.Pattern); scope.Pattern == "" {
			add(scope.Prefix && args == nil, "--prefix") // the arguments are all keys or all prefixes
			args = append(args, scope.Key)
		}
	}
	add(true, "--to", strconv.FormatInt(before, 10))
	add(slices.ContainsFunc(keys, coversRoot), "--all")
	add(f.steps || bytes > undoBytesMax, "--in-steps")
	add(slices.ContainsFunc(changes, func(c keyspace.Change) bool { return c.Old != nil && c.Old.Lease != 0 }), "--leased")
	words := slices.Concat(args, flags, f.connection(cmd))
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		words = slices.Concat(words[len(args):], []string{"--"}, args)
	}
	for i, word := range words {
		words[i] = shellWord(word)
	}
	return "holdfast kv rollback " + strings.Join(words, " ")
}

// connection returns the flags that reach the same cluster, without any password or token. The flags include values
// from the environment, because a variable may have been set for this command only.
func (f *changeFlags) connection(cmd *cobra.Command) (words []string) {
	words = []string{"--endpoints", f.Endpoints}
	for _, name := range []string{"cacert", "cert", "key"} {
		if value := cmd.Flag(name).Value.String(); value != "" {
			words = append(words, "--"+name, value)
		}
	}
	if f.TLS.Insecure {
		words = append(words, "--insecure-skip-tls-verify")
	}
	if user, _, _ := strings.Cut(cmd.Flag("user").Value.String(), ":"); user != "" {
		words = append(words, "--user", user)
	}
	return words
}

// shellWord quotes an argument. Bytes that could control a terminal are written as $'\xNN', which bash and zsh read.
func shellWord(word string) string {
	if keyspace.Printable(word) {
		return cli.Quoted(word)
	}
	var b strings.Builder
	for _, c := range []byte(word) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			fmt.Fprintf(&b, `\x%02x`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}
