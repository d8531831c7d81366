package diskfaults

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/test/runner"
	"github.com/holdfast-db/holdfast/wal"
)

// record locates one write to a member's log, with its header, padding and trailer.
type record struct {
	file       string
	start, end int64
}

// place is the record of one key.
type place struct {
	record
	value int64 // offset of the middle of the key's value in the file
	last  bool  // no later file has keys
}

// locate finds the record of a key that was written once.
func (s *server) locate(walDir, key string) (found place, err error) {
	records, err := s.records(walDir)
	if err != nil {
		return found, err
	}
	var text []byte
	read, newest := "", ""
	for _, r := range records {
		if r.file != read {
			if text, err = os.ReadFile(r.file); err != nil {
				return found, err
			}
			read = r.file
		}
		content := text[r.start:r.end]
		if bytes.Contains(content, []byte(keyPrefix)) {
			newest = r.file
		}
		if at := bytes.Index(content, []byte(key)); at >= 0 {
			found = place{record: r, value: r.start + int64(at+runner.ValueBytes/2)}
		}
	}
	if found.file == "" {
		return found, fmt.Errorf("no record of %s in %s", key, walDir)
	}
	found.last = found.file == newest
	return found, nil
}

// keys returns the numbers of the first and the last key in a record. It has several if the member had fallen behind, or
// was started again.
func (r record) keys() (first, last int, err error) {
	text, err := os.ReadFile(r.file)
	if err != nil {
		return 0, 0, err
	}
	text = text[r.start:r.end]
	number := func(at int) (n int, err error) {
		_, err = fmt.Sscanf(string(text[at:]), keyPrefix+"%06d", &n)
		return n, err
	}
	first, err = number(bytes.Index(text, []byte(keyPrefix)))
	if err != nil {
		return 0, 0, err
	}
	last, err = number(bytes.LastIndex(text, []byte(keyPrefix)))
	return first, last, err
}

// etcdRecords reads etcd's log. Each record has its length in front, with the number of padding bytes in the upper byte
// (server/storage/wal/decoder.go there); a length of 0 is the end.
func etcdRecords(walDir string) (records []record, err error) {
	files, err := filepath.Glob(filepath.Join(walDir, "*.wal"))
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for at := int64(0); at+8 <= int64(len(text)); {
			length := binary.LittleEndian.Uint64(text[at:])
			if length == 0 {
				break
			}
			end := at + 8 + int64(length&(1<<56-1))
			if length>>63 == 1 {
				end += int64(length >> 56 & 7)
			}
			if end > int64(len(text)) {
				return nil, fmt.Errorf("%s: the record at %d extends past the end of the file", file, at)
			}
			records = append(records, record{file, at, end})
			at = end
		}
	}
	return records, err
}

// holdfastRecords lists the batches of Holdfast's log (docs/reference/log-format.md).
func holdfastRecords(walDir string) (records []record, err error) {
	err = wal.Cat(disk.OS{}, walDir, func(b wal.BatchRow) error {
		at := int64(b.At.Block) * blockBytes
		records = append(records, record{filepath.Join(walDir, fmt.Sprintf("%016x.wal", b.At.Seq)), at, at + b.Bytes})
		return nil
	})
	return records, err
}
