package world

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

// noteChanges is the kind of a note that lists the variables which a call has changed.
const noteChanges sim.NoteKind = "changes"

// variableCallsMax bounds the time that Setup.Variables adds to a run.
const variableCallsMax = 30_000

// noteVariables implements Setup.Variables after a call. It omits a tick that has only advanced timers.
func (p *process) noteVariables() {
	w := p.w
	if !w.setup.Variables || w.failure != nil || w.variableCalls == variableCallsMax || w.inStorm() {
		return
	}
	if w.variableCalls++; w.variableCalls == variableCallsMax {
		w.note(sim.Note{Kind: sim.NoteDecision, Node: p.number(), Text: "the run is too long to show further changes of any member's variables"})
	}
	before, after := w.variables[p.id], variablesOf(p.node)
	w.variables[p.id] = after
	if p.method == MethodStart {
		before = nil
	}
	if changes, counted := value.Changes(before, after); len(changes) > 0 && (!counted || p.method != MethodTick || p.effects > 0) {
		w.note(sim.Note{Kind: noteChanges, Node: p.number(), Text: strings.Join(changes, ", ")})
	}
}

// variablesOf returns nil for a program without a dump.
func variablesOf(n consensus.Node) map[string]string {
	var state any = n
	if program, ok := n.(remote.Node); ok {
		decoder := json.NewDecoder(strings.NewReader(program.Variables()))
		decoder.UseNumber()
		if state = nil; decoder.Decode(&state) != nil {
			return nil
		}
	}
	return value.Variables(state, func(v reflect.Value) (string, bool) {
		switch v.Type() {
		case reflect.TypeFor[consensus.Role]():
			return consensus.Role(v.Uint()).String(), true
		case reflect.TypeFor[process](), reflect.TypeFor[life](), reflect.TypeFor[consensus.Config](), reflect.TypeFor[rand.Rand]():
			return "", true
		}
		return "", false
	})
}
