package guard

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// RollbackCommand returns a "holdfast kv rollback" command line for the cluster that cmd has used.
func RollbackCommand(cmd *cobra.Command, f *conn.Flags, keys, flags []string) string {
	words := slices.Concat(keys, flags, connection(cmd, f))
	if slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, "-") }) {
		words = slices.Concat(words[len(keys):], []string{"--"}, keys)
	}
	for i, word := range words {
		words[i] = ShellWord(word)
	}
	return cmd.Root().Name() + " kv rollback " + strings.Join(words, " ")
}

// connection returns the flags that reach the same cluster, without any password or token. The flags include values
// from the environment, because a variable may have been set for this command only.
func connection(cmd *cobra.Command, f *conn.Flags) (words []string) {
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

// ShellWord quotes an argument. Bytes that could control a terminal are written as $'\xNN', which bash and zsh read.
func ShellWord(word string) string {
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
