// Package specimen has a mutant of each kind, and code that yields no mutant.
package specimen

import (
	"errors"

	"github.com/holdfast-db/holdfast/vfs"
)

func save(fs vfs.FS, name string) error {
	_ = fs.Remove(name + ".tmp")
	f, err := fs.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(f.SyncData(), f.Close(), fs.SyncDir("."))
}

func count(limit int) (n int) {
	if limit < 0 {
		panic("an assertion")
	}
	for ; ; n++ {
		if n >= limit || n < 0 {
			return n
		}
	}
}

type color uint8

const (
	red color = iota
	green
)

func price(c color, large bool) int {
	var extras [2]int
	switch c {
	case red, green:
		extras[1] += 2 * 3
	}
	if large && c == green {
		return extras[1]
	}
	return -1
}
