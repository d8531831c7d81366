package diskfaults

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
)

// change reads a part of a file, lets f change it and writes it back.
func change(file string, at, length int64, f func([]byte)) error {
	h, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer h.Close()
	before := make([]byte, length)
	if _, err := h.ReadAt(before, at); err != nil {
		return err
	}
	after := bytes.Clone(before)
	f(after)
	if bytes.Equal(before, after) {
		return errors.New("the fault changes nothing")
	}
	_, err = h.WriteAt(after, at)
	return err
}

func flip(file string, at int64, bit uint) error {
	return change(file, at, 1, func(b []byte) { b[0] ^= 1 << bit })
}

func zero(file string, at, length int64) error {
	return change(file, at, length, func(b []byte) { clear(b) })
}

func garbage(file string, at int64) error {
	return change(file, at, sectorBytes, func(b []byte) {
		random := rand.New(rand.NewPCG(1, 2))
		for i := range b {
			b[i] = byte(random.Uint32())
		}
	})
}

// misdirect puts the block before the last one in the place of this one.
func misdirect(file string, at int64) error {
	return change(file, at-2*blockBytes, 3*blockBytes, func(b []byte) { copy(b[2*blockBytes:], b[:blockBytes]) })
}
