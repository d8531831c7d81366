package value

import (
	"fmt"
	"testing"
)

// distinct returns new values that a program can all tell apart.
func distinct() []any {
	type ring struct{ next *ring }
	type inner struct {
		a, b int
		p    *int
	}
	one, two := &ring{}, &ring{&ring{}}
	one.next, two.next.next = one, two
	toA, toB := &inner{}, &inner{}
	toA.p, toB.p = &toA.a, &toB.b
	array, p, m := make([]int, 3), new(0), map[int]int{}
	homonym := func() any { type inner struct{}; return inner{} }
	return []any{
		nil, 0, uint(0), 0.5, 1i, "", false, true, (*int)(nil), one, two, toA, toB, &inner{p: new(0)}, &inner{b: 1}, &inner{a: 1},
		homonym(), func() any { type inner struct{}; return inner{} }(),
		[]int(nil), []int{}, []int{0}[:0], []int{1}[:0], []int{0}, [2]string{"a", ""}, [2]string{"", "a"},
		[2]*int{p, p}, [2]*int{p, new(0)}, [2]any{m, m}, [2]any{m, map[int]int{}}, map[int]int(nil), m,
		[2][]int{array, array[0:1:1]}, [2][]int{array, array[1:2:2]}, [2][]int{array, {0}},
		map[int]int{1: 2, 2: 1, 3: 3}, map[int]int{1: 1, 2: 2, 3: 3}, map[string]*int{"a": p, "b": p, "c": new(0)}, (func())(nil),
	}
}

func TestKeysAreEqualExactlyForEqualValues(t *testing.T) {
	var k Keyer
	for i, a := range distinct() {
		for j, b := range distinct() {
			first, ok := k.Key(a)
			if second, _ := k.Key(b); !ok || (first == second) != (i == j) {
				t.Errorf("values %d (%T) and %d (%T): the keys are %x and %x", i, a, j, b, first, second)
			}
		}
	}
}

func TestHiddenStateHasNoKey(t *testing.T) {
	hidden := &struct{ f func() }{func() {}}
	for _, v := range []any{hidden, []func(){hidden.f}[:0], make(chan int), map[*int]int{new(0): 0}} {
		if _, ok := new(Keyer).Key(v); ok {
			t.Errorf("a %T has a key", v)
		}
	}
	if _, ok := (&Keyer{External: []any{hidden}}).Key(struct{ v any }{hidden}); !ok {
		t.Error("an external pointer was followed")
	}
}

func TestCheckpoint(t *testing.T) {
	inside, outside := new(1), new(1)
	v := &struct {
		list       []int
		full, none map[int][]*int
	}{list: []int{1, 2}, full: map[int][]*int{1: {inside, outside}}}
	before, restore := fmt.Sprint(v), Checkpoint(v, outside)
	for range 2 {
		v.list = append(v.list[:1], 7)
		*inside, *outside, v.full[1][0], v.full[2], v.none = 2, 2, nil, nil, v.full
		restore()
		if fmt.Sprint(v) != before || *inside != 1 || *outside != 2 {
			t.Fatalf("got %v, %d and %d; want %s, 1 and 2", v, *inside, *outside, before)
		}
	}
}
