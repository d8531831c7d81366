package value

import (
	"math"
	"math/bits"
	"reflect"

	"github.com/cespare/xxhash/v2"
)

// Digest summarizes a sequence of values.
type Digest struct {
	Hash uint64
	// Size estimates the bytes of an encoding in which integers and lengths are varints.
	Size int64
}

// DigestOf returns the digest of one value, including the name of its type.
func DigestOf(v any) (d Digest) {
	d.addTyped(reflect.ValueOf(v))
	return d
}

// Add adds an integer.
func (d *Digest) Add(n uint64) {
	d.mix(n)
	d.Size += int64(bits.Len64(n|1)+6) / 7
}

// AddString adds a string.
func (d *Digest) AddString(s string) { d.addBytes(len(s), xxhash.Sum64String(s)) }

func (d *Digest) addBytes(length int, hash uint64) {
	d.Add(uint64(length))
	d.mix(hash)
	d.Size += int64(length)
}

func (d *Digest) mix(n uint64) { d.Hash = (bits.RotateLeft64(d.Hash, 27)^n)*0x9e3779b97f4a7c15 + 1 }

func (d *Digest) addTyped(v reflect.Value) {
	d.Add(uint64(v.Kind()))
	if v.IsValid() {
		d.mix(xxhash.Sum64String(v.Type().Name()))
		d.add(v)
	}
}

func (d *Digest) add(v reflect.Value) {
	switch kind := v.Kind(); {
	case v.CanUint():
		d.Add(v.Uint())
	case v.CanInt():
		d.Add(uint64(v.Int()))
	case kind == reflect.String:
		d.AddString(v.String())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			d.add(v.Field(i))
		}
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		d.addBytes(v.Len(), xxhash.Sum64(v.Bytes()))
	case kind == reflect.Slice, kind == reflect.Array:
		d.Add(uint64(v.Len()))
		for i := range v.Len() {
			d.add(v.Index(i))
		}
	case kind == reflect.Pointer, kind == reflect.Interface:
		d.addTyped(v.Elem())
	case kind == reflect.Map:
		d.addMap(v)
	case v.CanFloat():
		d.Add(math.Float64bits(v.Float()))
	case v.CanComplex():
		d.Add(math.Float64bits(real(v.Complex())))
		d.Add(math.Float64bits(imag(v.Complex())))
	case kind == reflect.Bool && v.Bool():
		d.Add(1)
	default:
		d.Add(0)
	}
}

// addMap sums the hashes of the pairs, so that their order doesn't matter.
func (d *Digest) addMap(v reflect.Value) {
	d.Add(uint64(v.Len()))
	for it := v.MapRange(); it.Next(); {
		var pair Digest
		pair.add(it.Key())
		pair.add(it.Value())
		pair.mix(0)
		d.Hash, d.Size = d.Hash+pair.Hash, d.Size+pair.Size
	}
}
