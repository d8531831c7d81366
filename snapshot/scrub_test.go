package snapshot

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

func scrub(d *Dir, last raft.EntryID) (read int64, err error) {
	s := d.Scrub(last)
	for !s.Step() {
	}
	return s.BytesRead(), s.Err()
}

// A sound file is read to its end; a flipped bit anywhere, a lost end and a lost file are found.
func TestScrub(t *testing.T) {
	fs := disk.NewMem()
	d := openDir(t, fs)
	info := mustWrite(t, d, testMeta(9, 2), sampleRows(20_000))
	name := d.path(snapName(info.Last))
	if read, err := scrub(d, info.Last); err != nil || read != info.Size {
		t.Fatalf("read %d of %d bytes: %v", read, info.Size, err)
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		bit := rnd.Int64N(info.Size * 8)
		if err := fs.FlipBit(name, bit); err != nil {
			t.Fatal(err)
		}
		if _, err := scrub(d, info.Last); !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrUnknownFormat) {
			t.Fatalf("bit %d: %v", bit, err)
		}
		if err := fs.FlipBit(name, bit); err != nil {
			t.Fatal(err)
		}
	}
	if err := fs.Cut(name, info.Size-1); err != nil {
		t.Fatal(err)
	}
	if _, err := scrub(d, info.Last); !errors.Is(err, ErrCorrupt) {
		t.Errorf("cut off: %v", err)
	}
	if err := fs.Delete(name); err != nil {
		t.Fatal(err)
	}
	if _, err := scrub(d, info.Last); !errors.Is(err, disk.ErrNotExist) {
		t.Errorf("deleted: %v", err)
	}
}

func TestScrubReadsALargeFileInSteps(t *testing.T) {
	d := openDir(t, disk.NewMem())
	info := mustWrite(t, d, testMeta(9, 2), noiseRows(3*scrubBytes))
	s := d.Scrub(info.Last)
	for done := false; !done; {
		before := s.BytesRead()
		done = s.Step()
		if n := s.BytesRead() - before; n > 256<<10 {
			t.Errorf("a step read %d bytes", n)
		}
	}
	if s.Err() != nil || s.BytesRead() != info.Size {
		t.Errorf("read %d of %d bytes: %v", s.BytesRead(), info.Size, s.Err())
	}
}

// Errors that say nothing about the disk are no damage: the scrub goes on once they are over.
func TestScrubOutlastsPassingErrors(t *testing.T) {
	fs := disk.NewMem()
	d := openDir(t, fs)
	info := mustWrite(t, d, testMeta(9, 2), sampleRows(20_000))
	for _, kind := range []disk.OpKind{disk.OpOpen, disk.OpRead} {
		errs := []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}
		fs.SetInjector(func(op disk.Op) (f disk.Fault) {
			if op.Kind == kind && len(errs) > 0 {
				f.Err, errs = errs[0], errs[1:]
			}
			return f
		})
		if read, err := scrub(d, info.Last); err != nil || read != info.Size || len(errs) > 0 {
			t.Errorf("%v: read %d of %d bytes: %v; errors left: %v", kind, read, info.Size, err, errs)
		}
	}
}
