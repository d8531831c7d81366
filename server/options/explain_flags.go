package options

import (
	"errors"
	"flag"
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
)

// explainFlags completes package flag's error for an unknown flag: it names all
// unknown ones, with the nearest known name of each.
func (s *Set) explainFlags(args []string, err error) error {
	if errors.Is(err, flag.ErrHelp) || !strings.HasPrefix(err.Error(), "flag provided but not defined") {
		return err
	}
	var names, unknown []string
	s.flags.VisitAll(func(f *flag.Flag) {
		if _, former := f.Value.(*formerValue); !former {
			names = append(names, f.Name)
		}
	})
	for i := 0; i < len(args); i++ {
		name, _, hasValue := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(args[i], "-"), "-"), "=")
		if args[i] == "--" || args[i] == "-" || !strings.HasPrefix(args[i], "-") {
			continue
		}
		f := s.flags.Lookup(name)
		if f == nil {
			unknown = append(unknown, "-"+name+suggest.DidYouMean(name, names, "--"))
			continue
		}
		if truth, ok := f.Value.(interface{ IsBoolFlag() bool }); !hasValue && !(ok && truth.IsBoolFlag()) {
			i++ // its value
		}
	}
	if len(unknown) == 0 {
		return err
	}
	return fmt.Errorf("flag provided but not defined: %s", strings.Join(unknown, ", "))
}

// strayArgument refuses an argument that is neither a flag nor a flag's value.
func strayArgument(arg string) error {
	if rest := strings.TrimLeft(arg, "‐‑‒–—−"); rest != arg {
		return fmt.Errorf("%q is not a valid flag: it begins with a typographic dash, write --%s", arg, strings.TrimLeft(rest, "-"))
	}
	return fmt.Errorf("%q is not a valid flag", arg)
}
