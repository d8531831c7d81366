package snapshot_test

import (
	"fmt"
	"os"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
)

// words is a snapshot.Source that yields each word as a record of the section "words".
type words []string

func (w *words) Next(buf []byte) (section string, record []byte, ok bool) {
	if len(*w) == 0 {
		return "", nil, false
	}
	record, *w = append(buf[:0], (*w)[0]...), (*w)[1:]
	return "words", record, true
}

// Write a snapshot of the state at log entry 20, and load it.
func Example() {
	path, err := os.MkdirTemp("", "snapshot-example")
	check(err)
	defer os.RemoveAll(path)

	dir, err := snapshot.OpenDir(snapshot.Options{Path: path})
	check(err)
	meta := raft.SnapshotMeta{Last: raft.EntryID{Index: 20, Term: 2}} // with Raft, also set Config
	writer := dir.Create(snapshot.Content{Meta: meta, Source: &words{"hold", "fast"}})
	for done := false; !done; { // durable after the last step
		done, err = writer.Step()
		check(err)
	}

	reader, err := dir.Open(meta.Last)
	check(err)
	defer reader.Close()
	check(reader.Load(nil, func(section string, record []byte) error {
		fmt.Println(section, string(record))
		return nil
	}))

	list, err := dir.List()
	check(err)
	fmt.Println(list[0].Name())
	// Output:
	// words hold
	// words fast
	// 0000000000000014-0000000000000002.snap
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
