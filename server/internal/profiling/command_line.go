package profiling

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

// secretFlag matches the flags whose values may contain a password, including those of a program that embeds a member.
var secretFlag = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)^--?(discovery-user|.*(password|secret).*)$`) })

// WithoutSecrets returns a command line for a page that needs no login.
func WithoutSecrets(args []string) []string {
	const hidden = "(hidden)"
	shown := slices.Clone(args)
	for i, arg := range args {
		switch name, _, hasValue := strings.Cut(arg, "="); {
		case !secretFlag().MatchString(name):
		case !hasValue && i+1 < len(args):
			shown[i+1] = hidden
		case hasValue && shown[i] != hidden:
			shown[i] = name + "=" + hidden
		}
	}
	return shown
}
