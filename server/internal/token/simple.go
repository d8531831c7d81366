package token

import (
	"container/list"
	"crypto/rand"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
)

// SimpleMax is how many simple tokens a member keeps.
const SimpleMax = 100_000

// Simple keeps the tokens that logins assigned. It is safe for concurrent use;
// its methods take about as long as a map lookup.
//
// Invariant: byText holds the elements of byUse, whose values are *storedToken;
// byUse is in order of last use, so the next token to expire is at its front.
// During a replay, byUse is in log order instead.
type Simple struct {
	ttl time.Duration
	now func() time.Time

	mu      sync.Mutex
	byText  map[string]*list.Element
	byUse   *list.List
	changed bool    // see Changed
	replay  *replay // set between BeginReplay and EndReplay
}

type storedToken struct {
	state.Token
	hash int64
	used time.Time
}

// NewSimple returns a keeper without tokens. A token expires ttl after its last
// use.
func NewSimple(ttl time.Duration) *Simple {
	return &Simple{ttl: ttl, now: time.Now, byText: map[string]*list.Element{}, byUse: list.New()}
}

// letters are those of etcd's tokens.
const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

// prefixLen letters are 131 bits.
const prefixLen = 23

// Sign implements Keeper: a simple token needs the log.
func (*Simple) Sign(*auth.User, *auth.View) (string, error) { return "", nil }

// Prefix implements Keeper.
func (s *Simple) Prefix() string {
	out := make([]byte, 0, prefixLen)
	var random [2 * prefixLen]byte
	for len(out) < prefixLen {
		_, _ = rand.Read(random[:]) // never fails (crypto/rand)
		for _, b := range random {
			// 208 is 4 × 52: each letter is as likely as the others.
			if b < 208 && len(out) < prefixLen {
				out = append(out, letters[b%52])
			}
		}
	}
	return string(out) + formatDate(s.now()) + "."
}

// Assigned implements Keeper. The apply actor calls it.
func (s *Simple) Assigned(t state.Token) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	s.expire(now)
	if old := s.byText[t.Text]; old != nil { // the same random letters twice: the token is no user's
		s.drop(old)
		return
	}
	k := &storedToken{Token: t, hash: hash(t.Text), used: now}
	if s.replay != nil {
		used, ok := s.replay.lastUse(k, now, s.ttl)
		if !ok || now.Sub(used) > s.ttl {
			return
		}
		k.used = now.Add(-max(now.Sub(used), 0)) // from here on, the monotonic clock counts
	}
	if s.byUse.Len() >= SimpleMax {
		s.drop(s.byUse.Front())
	}
	s.byText[t.Text] = s.byUse.PushBack(k)
	s.changed = true
}

// Who implements Keeper. It counts as a use of the token.
func (s *Simple) Who(text string, v *auth.View) (auth.Caller, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	s.expire(now)
	at := s.byText[text]
	if at == nil || now.Sub(at.Value.(*storedToken).used) > s.ttl { // expire can miss a token during a replay
		return auth.Caller{}, auth.ErrInvalidToken
	}
	k := at.Value.(*storedToken)
	u := v.User(k.User)
	if u == nil || u.Since != k.Since || v.EnabledAt() != k.EnabledAt {
		if v.Revision() >= max(k.Since, k.EnabledAt) { // else the view is older than the token
			s.drop(at)
		}
		return auth.Caller{}, auth.ErrInvalidToken
	}
	k.used = now
	s.changed = true
	s.byUse.MoveToBack(at)
	return auth.Caller{Name: k.User, Revision: v.Revision()}, nil
}

// Len returns the number of tokens.
func (s *Simple) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byUse.Len()
}

func (s *Simple) expire(now time.Time) {
	for at := s.byUse.Front(); at != nil && now.Sub(at.Value.(*storedToken).used) > s.ttl; at = s.byUse.Front() {
		s.drop(at)
	}
}

func (s *Simple) drop(at *list.Element) {
	delete(s.byText, at.Value.(*storedToken).Text)
	s.byUse.Remove(at)
	s.changed = true
}
