package writelog

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// kernel writes a log. The numbers are those of the kernel's drivers/md/dm-log-writes.c, not the package's constants.
type kernel struct {
	entries uint64
	body    []byte
}

func sector(text string, fields ...uint64) (b []byte) {
	for _, f := range fields {
		b = binary.LittleEndian.AppendUint64(b, f)
	}
	b = append(b, text...)
	return append(b, make([]byte, 512-len(b))...)
}

func (k *kernel) add(parts ...[]byte) {
	k.entries++
	k.body = append(k.body, slices.Concat(parts...)...)
}

// write fills blocks of 4 KiB, each with one letter.
func (k *kernel) write(flags, block uint64, letters string) {
	var data []byte
	for _, letter := range []byte(letters) {
		data = append(data, bytes.Repeat([]byte{letter}, 4096)...)
	}
	k.add(sector("", 8*block, uint64(len(data)/512), flags, 0), data)
}

func (k *kernel) flush()           { k.add(sector("", 0, 0, 1, 0)) }
func (k *kernel) mark(text string) { k.add(sector(text, 0, 0, 8, uint64(len(text)))) }

func (k *kernel) bytes() []byte {
	return append(sector("", 0x6a736677736872, 1, k.entries, 512), k.body...)
}

func (k *kernel) finish(t *testing.T) *Log {
	t.Helper()
	k.mark("dm-log-writes-end")
	l, err := Read(bytes.NewReader(k.bytes()))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// drive has a letter for each block.
type drive []byte

func (d drive) WriteAt(b []byte, offset int64) (int, error) {
	for i := 0; i < len(b); i += 4096 {
		d[(int(offset)+i)/4096] = b[i]
	}
	return len(b), nil
}

func example(t *testing.T) *Log {
	var k kernel
	k.mark("ack:1")               // 0
	k.write(0, 0, "ab")           // 1
	k.write(16, 1, "c")           // 2: metadata
	k.add(sector("", 0, 8, 4, 0)) // 3: a discard, which has no data
	k.flush()                     // 4
	k.mark("ack:2")               // 5
	k.write(2, 3, "d")            // 6: FUA
	k.flush()                     // 7
	k.mark("other")               // 8
	k.write(0, 2, "e")            // 9
	k.flush()                     // 10
	return k.finish(t)
}

func TestReplay(t *testing.T) {
	l := example(t)
	d := drive("....")
	from := 0
	for _, step := range []struct {
		to   int
		want string
	}{{1, "...."}, {6, "ac.."}, {9, "ac.d"}, {l.Len(), "aced"}} {
		if err := l.Replay(d, from, step.to); err != nil || string(d) != step.want {
			t.Errorf("before entry %d: %s, %v; want %s", step.to, d, err, step.want)
		}
		from = step.to
	}
}

func TestReplayOfWriteLargerThanBuffer(t *testing.T) {
	var k kernel
	want := strings.Repeat("abc", 100)
	k.write(2, 0, want)
	d := make(drive, len(want))
	if err := k.finish(t).Replay(d, 0, 1); err != nil || string(d) != want {
		t.Errorf("got %s, %v", d, err)
	}
}

func TestPointsAndMarks(t *testing.T) {
	l := example(t)
	if got := l.Points(0, 4*4096); !slices.Equal(got, []int{1, 6, 9}) {
		t.Errorf("points of the drive: %v", got)
	}
	if got := l.Points(4096, 3*4096); !slices.Equal(got, []int{1, 9}) {
		t.Errorf("points of blocks 1 and 2: %v", got)
	}
	if got := l.Marks("ack:", 5); !slices.Equal(got, []Mark{{"1", 1}}) {
		t.Errorf("marks before 5: %v", got)
	}
	if got := l.Marks("ack:", l.Len()); !slices.Equal(got, []Mark{{"1", 1}, {"2", 6}}) {
		t.Errorf("all marks: %v", got)
	}
}

func TestTearReachesEveryPartOfOneCache(t *testing.T) {
	l := example(t)
	random := rand.New(rand.NewPCG(1, 2))
	var got []string
	for range 200 {
		d := drive("....")
		if torn, err := l.Tear(d, 1, random); err != nil || !torn {
			t.Fatal(torn, err)
		}
		got = append(got, string(d))
	}
	slices.Sort(got)
	got = slices.Compact(got)
	if want := []string{"....", ".b..", ".c..", "a...", "ab..", "ac.."}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if torn, err := l.Tear(drive(nil), 6, random); err != nil || torn {
		t.Errorf("a write with FUA was torn: %v", err)
	}
}

func TestReadRefusesIncompleteLog(t *testing.T) {
	var k kernel
	k.write(2, 0, "a")
	k.mark("ack:1")
	for name, log := range map[string][]byte{"no last mark": k.bytes(), "truncated": k.bytes()[:2048], "zeros": make([]byte, 4096)} {
		if _, err := Read(bytes.NewReader(log)); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
