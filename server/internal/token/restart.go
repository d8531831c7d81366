package token

import (
	"container/list"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"time"
)

// Record lists a member's live tokens for its next start. A Record holds no credential: a token is valid only if its
// login is also applied from the log. With the zero Record, only the tokens' dates count.
type Record struct {
	// Time is the system time of the record.
	Time time.Time `json:"time"`
	// Applied is a log index. The token of a login up to this index is either listed or no longer valid.
	Applied uint64 `json:"applied"`
	// Tokens has each token's hash, and the milliseconds from Time until the token expires.
	Tokens [][2]int64 `json:"tokens"`
}

func hash(text string) int64 {
	sum := sha256.Sum256([]byte(text))
	return int64(binary.BigEndian.Uint64(sum[:]))
}

// Changed reports whether a token was assigned, used or dropped since the last call of [Simple.Record].
func (s *Simple) Changed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expire(s.now())
	return s.changed
}

// Record lists the live tokens. All logins up to the log index applied must have been assigned before the call.
func (s *Simple) Record(applied uint64) Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	s.expire(now)
	s.changed = false
	r := Record{Time: now, Applied: applied, Tokens: make([][2]int64, 0, s.byUse.Len())}
	for at := s.byUse.Front(); at != nil; at = at.Next() {
		k := at.Value.(*storedToken)
		r.Tokens = append(r.Tokens, [2]int64{k.hash, (s.ttl - now.Sub(k.used)).Milliseconds()})
	}
	return r
}

// replay holds the evidence for the age of the logins that a member applies before it serves.
type replay struct {
	recorded  time.Time // Record.Time, but not in the future; zero without a record
	applied   uint64
	remaining map[int64]time.Duration // by hash, as of recorded
}

// BeginReplay declares that the logins until [Simple.EndReplay] may be old, so that their tokens get only the time
// that they have left. r is the member's last record, or the zero Record.
func (s *Simple) BeginReplay(r Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replay = &replay{recorded: r.Time, applied: r.Applied, remaining: map[int64]time.Duration{}}
	if now := s.now(); r.Time.After(now) {
		s.replay.recorded = now
	}
	for _, listed := range r.Tokens {
		s.replay.remaining[listed[0]] = time.Duration(listed[1]) * time.Millisecond
	}
}

// EndReplay declares that the member has caught up, so that each further login is new.
func (s *Simple) EndReplay() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replay = nil
	byUse := func(a, b *list.Element) int { return a.Value.(*storedToken).used.Compare(b.Value.(*storedToken).used) }
	for _, at := range slices.SortedFunc(maps.Values(s.byText), byUse) {
		s.byUse.MoveToBack(at)
	}
}

// lastUse returns the time from which a replayed token's TTL counts. It returns false if the token is known to have
// expired.
func (r *replay) lastUse(k *storedToken, now time.Time, ttl time.Duration) (time.Time, bool) {
	remaining, listed := r.remaining[k.hash]
	index := loginIndex(k.Text)
	date, dated := loginDate(k.Text)
	switch {
	case listed:
		return r.recorded.Add(min(remaining, ttl) - ttl), true
	case index == 0:
		return now, true
	case index <= r.applied:
		return time.Time{}, false
	case !dated: // issued by an older release, perhaps a moment ago
		return now, true
	case r.applied > 0 && date.Before(r.recorded): // the login arrived after the record, so the issuer's clock may be behind
		return r.recorded, true
	}
	return date, true
}
