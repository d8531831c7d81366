package sim

import "github.com/holdfast-db/holdfast/sim/internal/random"

// Virtual time is counted in microseconds.
const (
	microsecond int64 = 1
	millisecond       = 1000 * microsecond
	second            = 1000 * millisecond
)

// draw is a stream of random decisions.
type draw = random.Stream

func newDraw(seed uint64, stream string) draw { return random.New(seed, stream) }

func pick[T any](d draw, values ...T) T { return random.Pick(d, values...) }
