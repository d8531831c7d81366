package value

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"reflect"
	"slices"
)

// Key identifies the contents of a graph of values. It is the first half of the SHA-256 hash of an unambiguous encoding.
type Key [16]byte

// Keyer computes keys. Only the keys of one Keyer are comparable.
//
// Unlike a [Digest], a key covers all that safe code can observe, except addresses: dynamic types, cycles, nil
// against empty, the capacity of a slice and the elements beyond its length, and which references share memory.
type Keyer struct {
	// External lists pointers that stand for themselves, and are not followed.
	External []any
	// IgnoreCapacity ends each slice at its length, for values whose code is known not to depend on the rest.
	IgnoreCapacity bool

	buffer   []byte
	opaque   bool
	hasError bool
	types    map[reflect.Type]uint64
	seen     map[reference]int // indexes of regions
	regions  []region          // in the order of their first visits
}

type reference struct {
	typ      reflect.Type
	address  uintptr
	elements int
}

// region is the memory behind a pointer or a slice.
type region struct {
	from, to uintptr
	number   int
}

// Key returns false if a value holds state that reflection can't read or order: a function, a channel, an unsafe
// pointer, or a map whose keys contain references.
func (k *Keyer) Key(values ...any) (Key, bool) {
	if k.types == nil {
		k.types, k.seen = map[reflect.Type]uint64{}, map[reference]int{}
	}
	clear(k.seen)
	k.buffer, k.regions, k.opaque, k.hasError = k.buffer[:0], k.regions[:0], false, false
	k.add(uint64(len(values)))
	for _, v := range values {
		k.addTyped(reflect.ValueOf(v))
	}
	if k.opaque {
		return Key{}, false
	}
	k.addOverlaps()
	sum := sha256.Sum256(k.buffer)
	return Key(sum[:]), true
}

// Size returns the length of the last key's encoding.
func (k *Keyer) Size() int { return len(k.buffer) }

// HasError reports whether the last key covers an error that is a pointer. Code compares such errors with global
// sentinels by their addresses, which a key omits.
func (k *Keyer) HasError() bool { return k.hasError }

func (k *Keyer) add(n uint64) { k.buffer = binary.AppendUvarint(k.buffer, n) }

// addFlag returns its argument.
func (k *Keyer) addFlag(set bool) bool {
	k.add(0)
	if set {
		k.buffer[len(k.buffer)-1] = 1
	}
	return set
}

func (k *Keyer) addTyped(v reflect.Value) {
	if !k.addFlag(v.IsValid()) {
		return
	}
	if k.types[v.Type()] == 0 {
		k.types[v.Type()] = uint64(len(k.types) + 1)
	}
	k.add(k.types[v.Type()])
	k.addValue(v)
}

func (k *Keyer) addValue(v reflect.Value) {
	switch kind := v.Kind(); {
	case v.CanUint():
		k.add(v.Uint())
	case v.CanInt():
		k.add(uint64(v.Int()))
	case kind == reflect.Bool:
		k.addFlag(v.Bool())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			k.addValue(v.Field(i))
		}
	case kind == reflect.String:
		k.add(uint64(v.Len()))
		k.buffer = append(k.buffer, v.String()...)
	case kind == reflect.Array:
		k.addElements(v)
	case kind == reflect.Interface:
		k.hasError = k.hasError || v.Elem().Kind() == reflect.Pointer && v.Elem().Type().Implements(reflect.TypeFor[error]())
		k.addTyped(v.Elem())
	case v.CanFloat():
		k.add(math.Float64bits(v.Float()))
	case v.CanComplex():
		k.add(math.Float64bits(real(v.Complex())))
		k.add(math.Float64bits(imag(v.Complex())))
	case kind == reflect.Slice && k.IgnoreCapacity:
		k.add(uint64(v.Len()))
		k.addElements(v)
	case !k.addFlag(v.IsNil()) && !k.opaque:
		k.addReference(v)
	}
}

func (k *Keyer) addElements(v reflect.Value) {
	for i := range v.Len() {
		k.addValue(v.Index(i))
	}
}

func (k *Keyer) addReference(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		external := indexOfPointer(k.External, v)
		k.add(uint64(external + 1))
		if external < 0 && k.visit(v, 1) {
			k.addValue(v.Elem())
		}
	case reflect.Slice:
		k.add(uint64(v.Len()))
		k.add(uint64(v.Cap()))
		if v.Cap() > 0 && k.visit(v, v.Cap()) {
			k.addElements(v.Slice(0, v.Cap()))
		}
	case reflect.Map:
		if k.visit(v, 0) {
			k.addMap(v)
		}
	default:
		k.opaque = true
	}
}

func indexOfPointer(pointers []any, v reflect.Value) int {
	return slices.IndexFunc(pointers, func(p any) bool { return reflect.ValueOf(p).Equal(v) })
}

// visit adds the number of a reference's region, and reports whether the region is new.
func (k *Keyer) visit(v reflect.Value, elements int) bool {
	r := reference{v.Type(), v.Pointer(), elements}
	number, seen := k.seen[r]
	if !seen {
		size := uintptr(elements) * r.typ.Elem().Size()
		if v.Kind() == reflect.Map {
			size = 1
		}
		number = len(k.regions)
		k.seen[r], k.regions = number, append(k.regions, region{r.address, r.address + size, number})
	}
	k.add(uint64(number))
	return !seen
}

// addMap adds the pairs in the order of their keys' encodings.
func (k *Keyer) addMap(v reflect.Value) {
	k.add(uint64(v.Len()))
	if v.Len() > 0 && !flat(v.Type().Key()) {
		k.opaque = true
		return
	}
	type pair struct {
		key     []byte
		element reflect.Value
	}
	pairs, end := make([]pair, 0, v.Len()), len(k.buffer)
	for it := v.MapRange(); it.Next(); k.buffer = k.buffer[:end] {
		k.addValue(it.Key())
		pairs = append(pairs, pair{bytes.Clone(k.buffer[end:]), it.Value()})
	}
	slices.SortFunc(pairs, func(a, b pair) int { return bytes.Compare(a.key, b.key) })
	for _, p := range pairs {
		k.buffer = append(k.buffer, p.key...)
		k.addValue(p.element)
	}
}

// addOverlaps adds the relative positions of regions that share memory, such as two slices of one array.
func (k *Keyer) addOverlaps() {
	slices.SortFunc(k.regions, func(a, b region) int { return cmp.Or(cmp.Compare(a.from, b.from), a.number-b.number) })
	var overlaps [][3]uint64
	var group region
	for _, r := range k.regions {
		switch {
		case r.from == r.to:
		case r.from >= group.to:
			group = r
		default:
			group.to = max(group.to, r.to)
			overlaps = append(overlaps, [3]uint64{uint64(r.number), uint64(group.number), uint64(r.from - group.from)})
		}
	}
	slices.SortFunc(overlaps, func(a, b [3]uint64) int { return cmp.Compare(a[0], b[0]) })
	for _, o := range overlaps {
		for _, n := range o {
			k.add(n)
		}
	}
}
