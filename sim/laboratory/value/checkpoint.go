package value

import (
	"reflect"
	"unsafe"
)

// Checkpoint saves the memory that root refers to, and returns a function that restores that memory in place, so that
// all pointers stay valid. It doesn't follow the external pointers, interfaces or functions.
func Checkpoint(root any, external ...any) (restore func()) {
	c := checkpoint{external: external, seen: map[reference]bool{}}
	c.save(reflect.ValueOf(root))
	return func() {
		for _, undo := range c.undo {
			undo()
		}
	}
}

type checkpoint struct {
	external []any
	seen     map[reference]bool
	undo     []func()
}

// save returns a shallow copy of v, and saves the memory that v refers to.
func (c *checkpoint) save(v reflect.Value) reflect.Value {
	saved := reflect.New(v.Type()).Elem()
	saved.Set(v)
	c.follow(saved)
	return saved
}

// follow requires an addressable value that never changes.
func (c *checkpoint) follow(v reflect.Value) {
	v = reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem() // v may be an unexported field
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			c.follow(v.Field(i))
		}
	case reflect.Array:
		for i := range v.Len() {
			c.follow(v.Index(i))
		}
	case reflect.Slice:
		for i := range v.Len() {
			c.saveVariable(v.Index(i))
		}
	case reflect.Pointer:
		if r := (reference{v.Type(), v.Pointer(), 1}); !v.IsNil() && !c.seen[r] && indexOfPointer(c.external, v) < 0 {
			c.seen[r] = true
			c.saveVariable(v.Elem())
		}
	case reflect.Map:
		var pairs [][2]reflect.Value
		for it := v.MapRange(); it.Next(); {
			pairs = append(pairs, [2]reflect.Value{c.save(it.Key()), c.save(it.Value())})
		}
		c.undo = append(c.undo, func() {
			v.Clear()
			for _, p := range pairs {
				v.SetMapIndex(p[0], p[1])
			}
		})
	}
}

func (c *checkpoint) saveVariable(v reflect.Value) {
	saved := c.save(v)
	c.undo = append(c.undo, func() { v.Set(saved) })
}
