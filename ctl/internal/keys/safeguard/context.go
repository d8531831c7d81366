package safeguard

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// advisedClient matches the name of a client command that a message asks the user to run. The pattern omits doctor,
// which runs on a member's machine, and the commands that messages only mention.
var advisedClient = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\bholdfast (status|health|top|du|ls|get|put|del|watch|compaction|move-leader|backup DIR|kv (history|diff|rollback)|` +
		`(member|alarm|lease|user|role|auth) [a-z-]+)\b`)
})

// ContextFlags returns the quoted flags that select the context of cmd, after a space. The result is "" if cmd is nil,
// or has used no context.
func ContextFlags(cmd *cobra.Command) string {
	f := conn.Of(cmd)
	if f == nil || f.Context == "" {
		return ""
	}
	return " " + strings.Join(connectionAndLogin(cmd, f), " ")
}

// WithContext adds the context of cmd to the commands that a message advises. Pasted without the context, such a
// command would reach the default cluster. A command that already has the flags stays unchanged.
func WithContext(cmd *cobra.Command, message string) string {
	flags := ContextFlags(cmd)
	if flags == "" || slices.ContainsFunc(append([]string{flags}, cmd.Flags().Args()...), advisedClient().MatchString) {
		return message // a key or a path that reads like a command must not change
	}
	var b strings.Builder
	for {
		match := advisedClient().FindStringIndex(message)
		if match == nil {
			return b.String() + message
		}
		b.WriteString(message[:match[1]])
		message = message[match[1]:]
		if !strings.Contains(restOfCommand(message), flags) {
			b.WriteString(flags)
		}
	}
}

// restOfCommand returns the text up to the end of the line, or up to the next command.
func restOfCommand(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	if next := advisedClient().FindStringIndex(line); next != nil {
		return line[:next[0]]
	}
	return line
}
