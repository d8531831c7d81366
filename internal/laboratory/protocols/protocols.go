// Package protocols resolves the values of --protocol: the implementations of package consensus that ship with Holdfast,
// and users' implementations in a program that package rebuild has compiled.
package protocols

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/flexibleraft"
	"github.com/holdfast-db/holdfast/sim/consensus/holdfastraft"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

var builtIn = []consensus.Protocol{shortraft.Protocol, holdfastraft.Protocol, flexibleraft.Protocol, shortraft.Figure8}

// linked holds users' protocols, by their directories as the command line spells them.
var linked = map[string]consensus.Protocol{}

// Link adds a user's protocol. Generated code calls Link during initialization.
func Link(dir string, p consensus.Protocol) { linked[dir] = p }

// Names lists the built-in protocols.
func Names() (names []string) {
	for _, p := range builtIn {
		names = append(names, p.Name)
	}
	return names
}

// Find returns a built-in or linked protocol.
func Find(name string) (consensus.Protocol, error) {
	if i := slices.Index(Names(), name); i >= 0 {
		return builtIn[i], nil
	}
	p, ok := linked[name]
	switch {
	case !ok:
		return p, unknown(name)
	case p.Name == "" || p.New == nil:
		return p, fmt.Errorf("the variable Protocol in %s has no Name or no New; set both fields", name)
	}
	return p, nil
}

// Unlinked returns the names that are directories which this program has yet to be compiled with.
func Unlinked(names ...string) (dirs []string, err error) {
	for _, name := range names {
		if _, ok := linked[name]; ok || slices.Contains(Names(), name) {
			continue
		}
		if info, err := os.Stat(name); err != nil || !info.IsDir() {
			return nil, unknown(name)
		}
		dirs = append(dirs, name)
	}
	return dirs, nil
}

func unknown(name string) error {
	return fmt.Errorf("%q is neither a directory nor a built-in protocol%s; give the directory of your Go package, or one of %s",
		name, suggest.DidYouMean(name, Names(), ""), strings.Join(Names(), ", "))
}
