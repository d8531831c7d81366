package batching

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/server/batch"
	"github.com/holdfast-db/holdfast/wal"
)

// Choice is a value of --batch-policy. The zero value is the default.
type Choice struct {
	Batch string     // for batch.New
	Sync  wal.Policy // applies in addition
}

// Parse reads a policy of package batch, a value of --wal-sync, or one of each joined by "+".
func Parse(text string) (c Choice, err error) {
	hasSync := false
	for word := range strings.SplitSeq(text, "+") {
		name, _, _ := strings.Cut(word, "=")
		sync, syncErr := wal.ParsePolicy(word)
		switch isBatch := slices.Contains(batch.Names(), name); {
		case isBatch && c.Batch == "":
			c.Batch = word
			_, err = batch.New(word)
		case isBatch, syncErr == nil && hasSync:
			err = fmt.Errorf("cannot combine the policies in %q; join one of %s with one of group, always and interval=DURATION", text, strings.Join(batch.Names(), ", "))
		case syncErr == nil, strings.HasPrefix(word, "interval="):
			c.Sync, hasSync, err = sync, true, syncErr
		default:
			err = fmt.Errorf("unknown policy %q; use one of: group, always, interval=DURATION, %s", word, strings.Join(batch.Names(), ", "))
		}
		if err != nil {
			return Choice{}, err
		}
	}
	return c, nil
}

// policy creates the chosen policy. The mode "none" adds nothing: no policy can skip a sync, so
// the WAL itself implements that mode. The Gate implements "interval".
func (c Choice) policy() (batch.Policy, error) {
	p, err := batch.New(c.Batch)
	if c.Sync.Mode == wal.SyncAlways {
		p = always{p}
	}
	return p, err
}

// always gives each command its own entry and its own sync.
type always struct{ batch.Policy }

func (p always) Propose(c batch.Commands) batch.Decision { return single(p.Policy.Propose(c)) }
func (p always) Sync(e batch.Entries) batch.Decision     { return single(p.Policy.Sync(e)) }

func single(d batch.Decision) batch.Decision {
	if valid(d) {
		d.Max = 1
	}
	return d
}
