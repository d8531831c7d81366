package upkeep

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/peerhttp"
	"github.com/holdfast-db/holdfast/server/settings"
)

// differs reports whether a peer's data differs from this member's. Peers that
// didn't answer or that compacted at another revision can't be compared.
func (c *corruptionCheck) differs(mine peerhttp.Hash, peers []peerhttp.Hash) bool {
	found := false
	for _, p := range peers {
		switch {
		case p.Err != nil:
			c.warn(fetchErrorText(p.Err), mine, p)
		case p.Hash == mine.Hash:
		case p.Compacted != mine.Compacted:
			c.warn("found different compact revision values from remote peer", mine, p)
		default:
			c.warn("found different hash values from remote peer", mine, p)
			found = true
		}
	}
	return found
}

// fetchErrorText returns etcd's log message for a peer without a hash.
func fetchErrorText(err error) string {
	switch {
	case errors.Is(err, mvcc.ErrFutureRevision):
		return "cannot fetch hash from slow remote peer"
	case errors.Is(err, mvcc.ErrCompacted):
		return "cannot fetch hash from remote peer; local member is behind"
	default:
		return "cannot fetch hash from remote peer"
	}
}

func (c *corruptionCheck) warn(message string, mine, peer peerhttp.Hash) {
	args := []any{"local-member-id", settings.Hex(c.self), "local-member-revision", mine.At,
		"local-member-compact-revision", mine.Compacted, "local-member-hash", mine.Hash,
		"remote-peer-id", settings.Hex(peer.Member)}
	if peer.Err != nil {
		args = append(args, "error", peer.Err.Error())
	} else {
		args = append(args, "remote-peer-revision", peer.Present,
			"remote-peer-compact-revision", peer.Compacted, "remote-peer-hash", peer.Hash)
	}
	c.log.Warn(message, args...)
}

// culprit returns the member to raise the alarm for. The leader hashed its data
// before it asked the peers (first) and after it had caught up (second). It
// blames itself if its hash changed while its revision and compaction didn't.
// It blames a peer that is ahead of all that was acknowledged, in revision or
// compaction, and a peer whose hash differs at the same revision and
// compaction. Only the first one found is returned: under the alarm nothing is
// written, so the others can wait.
func (c *corruptionCheck) culprit(first, second peerhttp.Hash, peers []peerhttp.Hash) (member uint64, found bool) {
	if first.At == second.At && first.Compacted == second.Compacted && first.Hash != second.Hash {
		c.log.Warn("found hash mismatch", "revision", first.At, "compact-revision", first.Compacted,
			"hash-1", first.Hash, "hash-2", second.Hash)
		return c.self, true
	}
	for _, p := range peers {
		if p.Err != nil {
			continue
		}
		if reason := mismatch(first, second, p); reason != "" {
			c.log.Warn(reason, "leader-revision", second.Present, "leader-compact-revision", second.Compacted, "leader-hash", first.Hash,
				"follower-revision", p.Present, "follower-compact-revision", p.Compacted, "follower-hash", p.Hash, "follower-peer-id", settings.Hex(p.Member))
			return p.Member, true
		}
	}
	return 0, false
}

// mismatch describes the inconsistency in a peer's response, or returns "" if there is none.
func mismatch(first, second, peer peerhttp.Hash) string {
	switch {
	case peer.Present > second.Present:
		return "revision from follower must be less than or equal to leader's"
	case peer.Compacted > second.Compacted:
		return "compact revision from follower must be less than or equal to leader's"
	case peer.Compacted == first.Compacted && peer.Hash != first.Hash:
		return "same compact revision then hashes must match"
	}
	return ""
}

// compareCompaction compares the hashes of one compaction. If they differ, the
// alarm is raised for each member outside the majority with the same hash, or for
// none in particular (0) if there is no majority. It returns false if some members
// have no hash and the others agree; an older compaction may then be complete.
func (c *corruptionCheck) compareCompaction(mine peerhttp.Hash, peers []peerhttp.Hash) bool {
	byHash := map[uint32][]uint64{mine.Hash: {c.self}}
	compared := 0
	for _, p := range peers {
		if p.Err != nil || p.Compacted != mine.Compacted {
			c.warn("Skipped peer's hash", mine, p)
			continue
		}
		compared++
		byHash[p.Hash] = append(byHash[p.Hash], p.Member)
	}
	if len(byHash) > 1 {
		c.raiseAlarms(mine, byHash, len(peers)+1)
		return true
	}
	level, message := slog.LevelInfo, "successfully checked hash on whole cluster"
	if compared < len(peers) {
		level, message = slog.LevelWarn, "skipped revision in compaction hash check; was not able to check all peers"
	} else {
		c.agreed = max(c.agreed, mine.At)
	}
	c.log.Log(context.Background(), level, message, "number-of-peers-checked", compared, "number-of-peers", len(peers),
		"revision", mine.At, "compactRevision", mine.Compacted)
	return compared == len(peers)
}

// raiseAlarms raises the alarms for members that disagree about a compaction.
func (c *corruptionCheck) raiseAlarms(mine peerhttp.Hash, byHash map[uint32][]uint64, members int) {
	quorum := false
	for hash, agree := range byHash {
		if len(agree) > members/2 {
			quorum = true
			delete(byHash, hash)
			break
		}
	}
	if !quorum {
		c.alarm(0)
	}
	for _, hash := range slices.SortedFunc(maps.Keys(byHash), cmp.Compare[uint32]) {
		ids := make([]string, len(byHash[hash]))
		for i, member := range byHash[hash] {
			ids[i] = settings.Hex(member)
			if quorum {
				c.alarm(member)
			}
		}
		c.log.Error("Detected compaction hash mismatch", "leader-id", settings.Hex(c.self), "leader-revision", mine.At,
			"leader-compact-revision", mine.Compacted, "leader-hash", mine.Hash, "peer-hash", hash, "peer-ids", ids, "quorum-exist", quorum)
	}
}

func countErrors(peers []peerhttp.Hash) (n int) {
	for _, p := range peers {
		if p.Err != nil {
			n++
		}
	}
	return n
}
