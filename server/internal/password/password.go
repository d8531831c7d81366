// Package password hashes and compares users' passwords with bcrypt. bcrypt is slow on purpose, and a client that guesses
// passwords must not take the processors from all others. A member therefore computes a few hashes at a time, in slots
// for which the connections take turns, and caches verified passwords (cache.go).
//
// Errors have a gRPC status.
package password

import (
	"context"
	"runtime"
	"sync"

	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// bytesMax is the length of the longest password. bcrypt ignores further bytes.
const bytesMax = 72

// ErrTooLong has bcrypt's text, as etcd returns it.
var ErrTooLong = status.Error(codes.Unknown, bcrypt.ErrPasswordTooLong.Error())

// Config configures a Hasher. Only tests set Slots and Compare.
type Config struct {
	Cost    int                               // bcrypt's cost; an invalid cost means the default, as in etcd
	Slots   int                               // concurrent hashes; 0 means half of the processors
	Compare func(hash, password []byte) error // nil means bcrypt
}

// Hasher hashes and compares passwords. Its methods are safe for concurrent use.
type Hasher struct {
	cost     int
	slots    chan struct{}
	verified *cache
	// dummyHash is compared for unknown users, so that the response time doesn't reveal which users exist.
	dummyHash   func() []byte
	compareHash func(hash, password []byte) error
}

// New returns a Hasher with an empty cache.
func New(cfg Config) *Hasher {
	if cfg.Cost < bcrypt.MinCost || cfg.Cost > bcrypt.MaxCost {
		cfg.Cost = bcrypt.DefaultCost
	}
	if cfg.Slots == 0 {
		cfg.Slots = max(runtime.GOMAXPROCS(0)/2, 1)
	}
	if cfg.Compare == nil {
		cfg.Compare = bcrypt.CompareHashAndPassword
	}
	return &Hasher{
		cost:        cfg.Cost,
		compareHash: cfg.Compare,
		verified:    newCache(),
		slots:       make(chan struct{}, cfg.Slots),
		dummyHash: sync.OnceValue(func() []byte {
			h, _ := bcrypt.GenerateFromPassword([]byte("nobody's"), cfg.Cost) // short enough, a valid cost
			return h
		}),
	}
}

// takeSlot waits for a free bcrypt slot. If err is nil, the caller must call done.
func (p *Hasher) takeSlot(ctx context.Context) (done func(), err error) {
	endTurn, err := budget.ConnOf(ctx).Hash(ctx, cap(p.slots))
	if err != nil {
		return nil, status.FromContextError(err).Err()
	}
	if err := p.awaitSlot(ctx); err != nil {
		endTurn()
		return nil, err
	}
	return func() { <-p.slots; endTurn() }, nil
}

func (p *Hasher) awaitSlot(ctx context.Context) error {
	defer activity.TraceOf(ctx).Time(activity.Queue, stopwatch.Start())
	select {
	case p.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	}
}

// Hash returns a password's hash.
func (p *Hasher) Hash(ctx context.Context, password string) ([]byte, error) {
	if len(password) > bytesMax {
		return nil, ErrTooLong
	}
	done, err := p.takeSlot(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	defer activity.TraceOf(ctx).Time(activity.Work, stopwatch.Start())
	return bcrypt.GenerateFromPassword([]byte(password), p.cost)
}

// Compare reports whether a password is the named user's. It takes as long for a user that doesn't exist or has no
// password as for a wrong password. As in etcd, only the first bytesMax bytes count: older versions of etcd
// accepted longer passwords, and their users may have been imported.
//
// The cache is consulted only inside a slot, which a miss holds for a whole comparison even if ctx ends. Otherwise a
// client could test guesses against the cache, and cancel each guess that doesn't succeed at once.
//
// A connection that has just presented the user's password needs no slot to present the password again, because the Go
// client logs in for each stream. That connection may be a proxy's, so a miss still blocks it for a whole comparison.
func (p *Hasher) Compare(ctx context.Context, users *auth.View, name, password string) (bool, error) {
	conn, u := budget.ConnOf(ctx), users.User(name)
	if conn == nil {
		conn = new(budget.Conn)
	}
	endTurn, err := conn.Hash(ctx, cap(p.slots))
	if err != nil {
		return false, status.FromContextError(err).Err()
	}
	defer endTurn()
	if proven := conn.Proven.Load(); proven != nil && u != nil && proven.Name == u.Name && proven.Since == u.Since {
		if p.verified.has(u, password) {
			return true, nil
		}
		ctx = context.WithoutCancel(ctx)
	}
	conn.Proven.Store(nil)
	if err := p.awaitSlot(ctx); err != nil {
		return false, err
	}
	defer func() { <-p.slots }()
	defer activity.TraceOf(ctx).Time(activity.Work, stopwatch.Start())
	p.verified.prune(users)
	ok := p.matches(u, password)
	if ok {
		conn.Proven.Store(u)
	}
	return ok, nil
}

// matches compares a password with that of u, which may be nil. The caller holds a slot.
func (p *Hasher) matches(u *auth.User, password string) bool {
	if u == nil || u.NoPassword || len(u.Hash) == 0 {
		_ = p.compareHash(p.dummyHash(), []byte(password)) // only the duration matters
		return false
	}
	if p.verified.has(u, password) {
		return true
	}
	if p.compareHash(u.Hash, []byte(password)) != nil {
		return false
	}
	p.verified.add(u, password)
	return true
}
