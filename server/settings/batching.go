package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/batching"
	"github.com/holdfast-db/holdfast/wal"
)

const inflightAppendsMax = 4096

// parseBatching splits --batch-policy into the policy's name and the WAL's sync mode.
func (s *Settings) parseBatching() error {
	choice, err := batching.Parse(s.BatchPolicy)
	group := wal.Policy{}
	namesSync := choice.Sync != group || slices.Contains(strings.Split(s.BatchPolicy, "+"), "group")
	switch {
	case err != nil:
		return fmt.Errorf("--batch-policy: %w", err)
	case !choice.Sync.Safe():
		return errors.New("--batch-policy: with none, a power failure would lose acknowledged writes; if that is acceptable, set --unsafe-no-fsync instead")
	case namesSync && s.Sync != group && choice.Sync != s.Sync:
		return fmt.Errorf("--batch-policy %s conflicts with --wal-sync %v; remove one of the two flags", s.BatchPolicy, s.Sync)
	case s.MaxInflightAppends > inflightAppendsMax:
		return fmt.Errorf("--max-inflight-appends must be at most %d (set to %d)", inflightAppendsMax, s.MaxInflightAppends)
	case choice.Sync != group:
		s.Sync = choice.Sync
	}
	s.BatchPolicy = choice.Batch
	return nil
}
