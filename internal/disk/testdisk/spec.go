package testdisk

import (
	"context"
	crand "crypto/rand"
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// Parameters for the survival of unsynced data in a power loss. The pause in a sync is longer than a kill takes, and
// rare enough not to slow down the server.
const (
	writeBackThousandths = 30
	tearThousandths      = 15
	tearPause            = 4 * time.Millisecond
)

// Parse wraps a disk according to a specification, which is a comma-separated list of words:
//
//	powerloss       unsynced data is lost when the process exits (Volatile)
//	slow=20ms       each sync takes this much longer
//	profile=TEXT    a disk profile on one line, such as aws-gp3, replaces the real syncs (Modelled);
//	                each change of the text restores the initial credits
//	stall           syncs block
//	write-eio, sync-eio, eio, full
//	                writes fail, syncs fail, both fail, or the disk is full
//	control=PATH    a file with the current condition, in the same words; while it exists, it overrides them
func Parse(spec string, base disk.FS) (disk.FS, error) {
	var preset Condition
	control, powerloss := "", false
	for word := range strings.SplitSeq(spec, ",") {
		word = strings.TrimSpace(word)
		if path, ok := strings.CutPrefix(word, "control="); ok {
			control = path
			continue
		}
		if word == "powerloss" {
			powerloss = true
			continue
		}
		if err := preset.set(word); err != nil {
			return nil, err
		}
	}
	modelled := NewModelled(context.Background(), base)
	base = modelled
	if powerloss {
		base = NewVolatile(base, VolatileOptions{
			Rand: newRand(), WriteBack: writeBackThousandths, Tear: tearThousandths, TearPause: tearPause,
		})
	}
	f := NewFaulty(base, preset, control)
	f.modelled = modelled
	f.useProfile()
	return f, nil
}

// newRand returns a randomly seeded generator. A fixed seed would not help, because the timing of a kill is not
// reproducible.
func newRand() *rand.Rand {
	var seed [16]byte
	_, _ = crand.Read(seed[:]) // never fails (crypto/rand)
	return rand.New(rand.NewPCG(binary.LittleEndian.Uint64(seed[:8]), binary.LittleEndian.Uint64(seed[8:])))
}
