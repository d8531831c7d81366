// Package value copies, hashes and prints the messages and records of a protocol. They are arbitrary Go values, so that
// a protocol needs no encoding. No result depends on an address or on the iteration order of a map.
package value

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"unsafe"
)

// depthMax bounds the nesting of a value, and so detects cycles.
const depthMax = 10_000

// Copy returns a value that shares no mutable memory with v. The other functions of this package require a value that
// Copy has accepted.
func Copy(v any) (any, error) {
	if v == nil {
		return nil, errors.New("it is nil")
	}
	if flat(reflect.TypeOf(v)) {
		return v, nil
	}
	c, err := copyOf(reflect.ValueOf(v), 0)
	return c.Interface(), err
}

// copyOf returns an addressable deep copy.
func copyOf(v reflect.Value, depth int) (reflect.Value, error) {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c, detach(c, depth+1)
}

// detach replaces all memory that the addressable v refers to with copies.
func detach(v reflect.Value, depth int) (err error) {
	if scalar(v.Kind()) {
		return nil
	}
	if depth > depthMax {
		return fmt.Errorf("it has a cycle, or more than %d levels", depthMax)
	}
	if !v.CanSet() { // an unexported field
		v = reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
	}
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		for i := 0; i < v.NumField() && err == nil; i++ {
			err = detach(v.Field(i), depth+1)
		}
	case kind == reflect.Array:
		err = detachElements(v, depth)
	case v.IsNil():
	case v.Type() == reflect.TypeFor[[]byte](): // a snapshot is large, and Clone doesn't clear the memory first
		v.SetBytes(slices.Clip(slices.Clone(v.Bytes())))
	case kind == reflect.Slice:
		c := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		reflect.Copy(c, v)
		v.Set(c)
		err = detachElements(v, depth)
	case kind == reflect.Pointer, kind == reflect.Interface:
		var c reflect.Value
		c, err = copyOf(v.Elem(), depth)
		if kind == reflect.Pointer {
			c = c.Addr()
		}
		v.Set(c)
	case kind == reflect.Map:
		err = detachMap(v, depth)
	default:
		err = fmt.Errorf("it contains a %s", v.Type())
	}
	return err
}

func detachElements(v reflect.Value, depth int) (err error) {
	if flat(v.Type().Elem()) {
		return nil
	}
	for i := 0; i < v.Len() && err == nil; i++ {
		err = detach(v.Index(i), depth+1)
	}
	return err
}

func detachMap(v reflect.Value, depth int) error {
	c := reflect.MakeMapWithSize(v.Type(), v.Len())
	for it := v.MapRange(); it.Next(); {
		key, err := copyOf(it.Key(), depth)
		if err != nil {
			return err
		}
		element, err := copyOf(it.Value(), depth)
		if err != nil {
			return err
		}
		c.SetMapIndex(key, element)
	}
	v.Set(c)
	return nil
}

func scalar(k reflect.Kind) bool { return k <= reflect.Complex128 || k == reflect.String }

var flatTypes sync.Map // reflect.Type → bool

// flat reports whether an assignment copies a value of the type completely.
func flat(t reflect.Type) bool {
	if t.Kind() == reflect.Array {
		return flat(t.Elem())
	}
	if t.Kind() != reflect.Struct {
		return scalar(t.Kind())
	}
	if known, ok := flatTypes.Load(t); ok {
		return known.(bool)
	}
	is := true
	for field := range t.Fields() {
		is = is && flat(field.Type)
	}
	flatTypes.Store(t, is)
	return is
}
