package cluster

import (
	"fmt"
	"reflect"
	"slices"
)

// checkSize applies the handout's limit to the snapshot of the original machine, and to that machine's memory.
func (w *world) checkSize(e *entry, snapshotBytes int) {
	recent := w.recentEntries()
	limit := sizeBase + sizePerEntry*recent
	f := &failure{verdict: wrong, rule: ruleSize, subjects: []*operation{e.operation()}}
	situation := fmt.Sprintf("after entry %d, but the limit is %d (clients so far: %d; entries of the last %v: %d)", e.Index, limit, len(w.clients), forgetAfter, recent)
	if snapshotBytes > limit {
		f.reason = fmt.Sprintf("a snapshot has %d bytes %s; forget silent clients and old results", snapshotBytes, situation)
		f.detail = "The snapshot begins:\n  " + excerpt(e.snapshot.text, 400)
		w.fail(f)
	}
	if held := w.memoryOf(w.original) - w.emptyBytes; held > limit {
		f.reason = fmt.Sprintf("a machine holds %d numbers and characters %s; look for a list or map that grows, and that the snapshot omits", held, situation)
		w.fail(f)
	}
}

// recentEntries counts the requests whose time is at most forgetAfter before the time of the newest request.
func (w *world) recentEntries() (count int) {
	var since int64
	for _, e := range slices.Backward(w.log) {
		if e.request == nil {
			continue
		}
		if since == 0 {
			since = e.Time - forgetAfter.Milliseconds()
		}
		if e.Time < since-clockSpread.Milliseconds() {
			break
		}
		if e.Time >= since {
			count++
		}
	}
	return count
}

// memoryOf returns the numbers and the bytes of text that a machine refers to.
func (w *world) memoryOf(m *machine) (count int) {
	if remote, ok := m.code.(*remoteMachine); ok {
		w.invoke(call{method: "the measurement", owner: m.name}, func() { count = remote.memory() })
		return count
	}
	return reachable{}.count(reflect.ValueOf(m.code))
}

// reachable has the pointers, maps and slices that have been counted.
type reachable map[reference]bool

type reference struct {
	address uintptr
	kind    reflect.Type
}

func (r reachable) count(v reflect.Value) (n int) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Slice:
		key := reference{v.Pointer(), v.Type()}
		if v.IsNil() || r[key] {
			return 0
		}
		r[key] = true
	}
	switch v.Kind() {
	case reflect.Invalid:
	case reflect.String:
		n = v.Len()
	case reflect.Pointer, reflect.Interface:
		n = r.count(v.Elem())
	case reflect.Struct:
		for _, field := range v.Fields() {
			n += r.count(field)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			n += r.count(v.Index(i))
		}
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			n += r.count(it.Key()) + r.count(it.Value())
		}
	default:
		n = 1
	}
	return n
}
