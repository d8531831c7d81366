// Package protocols resolves the values of --protocol: the implementations of package consensus that ship with Holdfast,
// users' implementations in a program that package rebuild has compiled, and programs in other languages.
package protocols

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/flexibleraft"
	"github.com/holdfast-db/holdfast/sim/consensus/holdfastraft"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
	"github.com/holdfast-db/holdfast/sim/laboratory/external"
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

// IsProgram reports whether a name is the directory of a program in another language.
func IsProgram(name string) bool {
	return !slices.Contains(Names(), name) && external.IsProgram(name)
}

// Start builds and starts the names that are programs in other languages. Find knows each of them until stop, which
// ends their processes. ctx limits only the start.
func Start(ctx context.Context, names ...string) (stop func(), err error) {
	programs := map[string]*external.Program{}
	stop = func() {
		for name, program := range programs {
			program.Close()
			delete(linked, name)
		}
	}
	for _, name := range names {
		if !IsProgram(name) || programs[name] != nil {
			continue
		}
		program, err := external.Open(ctx, name)
		if err != nil {
			stop()
			return nil, err
		}
		programs[name] = program
		Link(name, program.Protocol(context.WithoutCancel(ctx)))
	}
	return stop, nil
}

// Unlinked returns the names that are directories of Go packages which this program has yet to be compiled with.
func Unlinked(names ...string) (dirs []string, err error) {
	for _, name := range names {
		if _, ok := linked[name]; ok || slices.Contains(Names(), name) || IsProgram(name) {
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
	return fmt.Errorf("%q is neither a directory nor a built-in protocol%s; give the directory of your Go package, a directory with %s, or one of %s",
		name, suggest.DidYouMean(name, Names(), ""), external.ManifestFile, strings.Join(Names(), ", "))
}
