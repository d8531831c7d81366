package world

import (
	"reflect"

	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
)

// Scope implements [remote.Host].
func (p *process) Scope() *remote.Scope { return &p.w.Remote }

// Fail implements [remote.Host].
func (p *process) Fail(f *remote.Fault) { p.w.fail(f.Check, p.member, "%s", f.Text) }

// Close releases the run's remote Nodes, after Run and before Result.
func (w *World) Close() {
	if f := w.Remote.Close(); f != nil {
		w.fail(f.Check, nil, "%s", f.Text)
	}
}

// sameType reports whether two messages have the same Go type, or the same field "type" if they are JSON.
func sameType(a, b any) bool {
	x, _ := a.(remote.Value)
	y, _ := b.(remote.Value)
	return reflect.TypeOf(a) == reflect.TypeOf(b) && x.Type == y.Type
}
