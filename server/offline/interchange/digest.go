package interchange

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"go.etcd.io/bbolt"
)

// sectorBytes divides the size of every database; a remainder of 32 bytes is a
// SHA-256.
const sectorBytes = 512

// gzipMagic starts every gzip file. A database starts with its page number 0.
const gzipMagic = "\x1f\x8b"

// Unwrap copies the database out of a file that `etcdctl snapshot save` has
// written, and compares the SHA-256 that follows it. A file without one, such
// as a member's own member/snap/db, is accepted only if unchecked is set:
// without it a copy that was made while etcd was writing can't be recognized.
// The file may be compressed with gzip, and may be a pipe. checksum reports whether the file has a SHA-256.
func Unwrap(from, to string, unchecked bool) (checksum bool, err error) {
	in, err := os.Open(from)
	if err != nil {
		return false, err
	}
	defer in.Close()
	if info, err := in.Stat(); err == nil && info.IsDir() {
		return false, fmt.Errorf("%s is a directory: pass a snapshot file, or member/snap/db from etcd's data directory", from)
	}
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return false, err
	}
	defer func() {
		if err = errors.Join(err, out.Close()); err != nil {
			err = errors.Join(err, os.Remove(to))
		}
	}()
	size, err := decompress(out, bufio.NewReader(in))
	switch {
	case err != nil:
		return false, fmt.Errorf("copy %s: %w", from, err)
	case size%sectorBytes == sha256.Size:
		size, checksum = size-sha256.Size, true
	case size == 0:
		return false, fmt.Errorf("%w: %s is empty; copy the file again, or use another snapshot", ErrBadFile, from)
	case size%sectorBytes != 0:
		return false, fmt.Errorf("%w: %s has %d bytes, which is not a multiple of %d, with or without a SHA-256 of %d; copy the file again, or use another snapshot", ErrBadFile, from, size, sectorBytes, sha256.Size)
	case !unchecked:
		return false, fmt.Errorf("%w: %s has no SHA-256 trailer (a database copied from a data directory has none; use --skip-hash-check to accept it)", ErrBadFile, from)
	}
	if !unchecked {
		if err := compareDigest(out, size, from); err != nil {
			return false, err
		}
	}
	return checksum, out.Truncate(size)
}

// Readable reports whether Load can read a snapshot file in place, with the same result as after Unwrap. A pipe, a
// compressed or damaged file, and the database of a running etcd are not readable in place.
func Readable(path string, unchecked bool) (readable, checksum bool) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false, false
	}
	rest := info.Size() % sectorBytes
	if rest != 0 && rest != sha256.Size {
		return false, false
	}
	if !unchecked {
		_, err = verifyDigest(path)
	}
	return err == nil && inspect(path, func(*bbolt.Tx) error { return nil }) == nil, rest == sha256.Size
}

// decompress copies in to out, through gzip if in is compressed.
func decompress(out io.Writer, in *bufio.Reader) (size int64, err error) {
	if magic, _ := in.Peek(len(gzipMagic)); string(magic) != gzipMagic {
		return io.Copy(out, in)
	}
	plain, err := gzip.NewReader(in)
	if err == nil {
		size, err = io.Copy(out, plain)
	}
	if ioErr := (*os.PathError)(nil); err != nil && !errors.As(err, &ioErr) {
		err = fmt.Errorf("%w: the gzip stream is damaged or truncated: %w", ErrBadFile, err)
	}
	return size, err
}

// compareDigest checks the SHA-256 that follows the first size bytes of a file.
func compareDigest(file io.ReaderAt, size int64, name string) error {
	hash, want := sha256.New(), make([]byte, sha256.Size)
	if _, err := io.Copy(hash, io.NewSectionReader(file, 0, size)); err != nil {
		return err
	}
	if _, err := file.ReadAt(want, size); err != nil {
		return err
	}
	if got := hash.Sum(nil); !bytes.Equal(got, want) {
		return fmt.Errorf("%w: %s: computed SHA-256 %x, but the trailer has %x; copy the file again, or use another snapshot", ErrBadFile, name, got, want)
	}
	return nil
}
