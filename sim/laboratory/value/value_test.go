package value

import (
	"reflect"
	"testing"
)

type sample struct {
	list  [][]byte
	table map[int]*int
	boxed any
	array [1][]bool
	next  *sample
}

func newSample() *sample {
	return &sample{list: [][]byte{{'a'}}, table: map[int]*int{1: new(2), 3: nil}, boxed: []string{"b"}, array: [1][]bool{{true}}}
}

func TestCopySharesNothing(t *testing.T) {
	for i, change := range []func(*sample){
		func(s *sample) { s.list[0][0]++ },
		func(s *sample) { *s.table[1]++ },
		func(s *sample) { s.table[1], s.table[3] = s.table[3], s.table[1] },
		func(s *sample) { s.boxed.([]string)[0] = "c" },
		func(s *sample) { s.array[0][0] = false },
		func(s *sample) { s.next = &sample{} },
	} {
		original := newSample()
		c, err := Copy(original)
		change(original)
		if err != nil || !reflect.DeepEqual(c, newSample()) {
			t.Errorf("change %d: the copy is %s; error: %v", i, Text(c), err)
		}
		if DigestOf(c) != DigestOf(newSample()) || DigestOf(c).Hash == DigestOf(original).Hash {
			t.Errorf("change %d: the digest doesn't follow the contents", i)
		}
	}
}

func TestCopyRefuses(t *testing.T) {
	cycle := newSample()
	cycle.next = cycle
	for i, v := range []any{nil, cycle, sample{boxed: t.Fail}, make(chan int)} {
		if _, err := Copy(v); err == nil {
			t.Errorf("value %d was copied", i)
		}
	}
}

func TestText(t *testing.T) {
	if got, want := Text(newSample()), `Sample {list:["a"] table:[1:2 3:nil] boxed:["b"] array:[[true]] next:nil}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestChangesOfVariables(t *testing.T) {
	type node struct {
		timer int
		next  map[int]int
		log   []struct{ term int }
		self  *node
	}
	n := &node{next: map[int]int{2: 1}, log: make([]struct{ term int }, 50)}
	n.self = &node{}
	n.self.self = n.self
	look := func() map[string]string { return Variables(n, func(reflect.Value) (string, bool) { return "", false }) }
	before := look()
	n.timer++
	if changes, counted := Changes(before, look()); len(changes) != 1 || !counted {
		t.Errorf("got %q, %v; want one counted change", changes, counted)
	}
	n.next[2], n.log = 7, append(n.log, struct{ term int }{3})
	want := []string{"log.length: 50 → 51", "log[50] = {term:3}", "next: {2:1} → {2:7}", "timer: 0 → 1"}
	if changes, counted := Changes(before, look()); !reflect.DeepEqual(changes, want) || counted {
		t.Errorf("got %q, %v; want %q", changes, counted, want)
	}
}
