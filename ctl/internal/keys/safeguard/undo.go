package safeguard

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// RollbackCommand returns a "holdfast kv rollback" command line for the cluster that cmd has used.
func RollbackCommand(cmd *cobra.Command, f *conn.Flags, keys, flags []string) string {
	return CommandLine(cmd, f, "kv rollback", keys, flags)
}

// CommandLine returns a line that runs another command on the cluster that cmd has used.
func CommandLine(cmd *cobra.Command, f *conn.Flags, command string, keys, flags []string) string {
	words := append(shellWords(slices.Concat(keys, flags)), connectionAndLogin(cmd, f)...)
	if slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, "-") }) {
		words = slices.Concat(words[len(keys):], []string{"--"}, words[:len(keys)])
	}
	return cmd.Root().Name() + " " + command + " " + strings.Join(words, " ")
}

// connectionAndLogin returns the quoted flags that reach the same cluster as the same user.
func connectionAndLogin(cmd *cobra.Command, f *conn.Flags) []string {
	words := f.ContextWords(cmd.Flags())
	switch {
	case words == nil:
		words = connection(cmd, f)
	case !cmd.Flags().Changed("user"): // --user would replace the context's password too
		return shellWords(words)
	}
	return append(shellWords(words), login(cmd)...)
}

// connection returns the flags that reach the same cluster. The flags include values
// from the environment, because a variable may have been set for this command only.
func connection(cmd *cobra.Command, f *conn.Flags) (words []string) {
	words = []string{"--endpoints", f.Endpoints}
	for _, name := range []string{"cacert", "cert", "key"} {
		if value := cmd.Flag(name).Value.String(); value != "" {
			words = append(words, "--"+name, value)
		}
	}
	if f.TLS.Always {
		words = append(words, "--insecure-transport=false")
	}
	if f.TLS.Insecure {
		words = append(words, "--insecure-skip-tls-verify")
	}
	return words
}

// login returns the quoted flags that name the same user, without any password or token.
func login(cmd *cobra.Command) []string {
	user := cmd.Flag("user").Value.String()
	name, _, colon := strings.Cut(user, ":")
	switch {
	case colon && cmd.Flag("password").Value.String() != "" && cmd.Flag("auth-jwt-token").Value.String() == "":
		// Only --password makes the colon a part of the name.
		return []string{"--user", ShellWord(user), "--password", `"${HOLDFAST_PASSWORD:?}"`}
	case name != "":
		return []string{"--user", ShellWord(name)}
	}
	return nil
}

func shellWords(words []string) (quoted []string) {
	for _, word := range words {
		quoted = append(quoted, ShellWord(word))
	}
	return quoted
}

// ShellWord quotes an argument. Bytes that could control a terminal are written as $'\xNN', which bash and zsh read.
func ShellWord(word string) string {
	if changeset.Printable(word) {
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
