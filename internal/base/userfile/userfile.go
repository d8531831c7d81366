// Package userfile guards against the wrong paths that a user can pass: a path on another machine, and a file that is
// too large or has no end.
package userfile

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
)

// CheckLocal returns an error for a URL such as s3://bucket, and for host:dir, which scp, rsync and rclone take for a
// path on another machine. The operating system would take the start for a part of a local name. A digit after the first
// colon is more likely a time, as in backup-12:30.db.
func CheckLocal(path string) error {
	first, rest, found := strings.Cut(path, ":")
	isDrive := len(first) <= len("C")
	isTime := rest != "" && unicode.IsDigit(rune(rest[0]))
	if !found || isDrive || isTime || strings.ContainsAny(first, `/\`) {
		return nil
	}
	return fmt.Errorf("%q begins a URL or a path on another machine: pass a local path, and copy the files with another tool; a local path with this name begins with ./", first+":")
}

// bytesMax is the limit of Read.
const bytesMax = 1 << 20

// Read is os.ReadFile for a file of at most 1 MiB, which can also be a pipe or a device.
func Read(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, bytesMax+1))
	if len(content) > bytesMax {
		return nil, fmt.Errorf("%s exceeds the limit of %d MiB: check the file name", name, bytesMax>>20)
	}
	return content, err
}
