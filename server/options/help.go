package options

import (
	"fmt"
	"io"

	"github.com/holdfast-db/holdfast/internal/base/wordwrap"
)

// helpWidth is the width at which help texts are wrapped.
const helpWidth = 100

// Help lists all flags by group, in etcd's form.
func (s *Set) Help(w io.Writer) {
	fmt.Fprintf(w, "  --config-file ''\n    YAML or JSON file with the same settings; flags and ETCD_* variables override the file.\n")
	group := ""
	for _, r := range s.rows {
		if r.FileOnly {
			continue
		}
		if r.group != group {
			group = r.group
			fmt.Fprintf(w, "\n%s:\n", group)
		}
		fmt.Fprintf(w, "  --%s '%s'\n", r.Name, r.shownDefault())
		for _, line := range wordwrap.Lines(r.help(), helpWidth-4) {
			fmt.Fprintf(w, "    %s\n", line)
		}
	}
}

func (r *row) shownDefault() string {
	if r.Default != "" {
		return r.Default
	}
	return r.preset
}

// help returns a flag's help text, with Holdfast's difference from etcd.
func (r *row) help() string {
	switch r.Class {
	case Adapted:
		return r.Help + " In Holdfast: " + r.Why + "."
	case Inert:
		return r.Help + " Accepted without effect: " + r.Why + "."
	case Refused:
		return r.Help + " Refused: " + r.Why + "."
	default:
		return r.Help
	}
}
