package api

import (
	"context"
	"runtime"
	"sync"

	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/auth"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// Bounds of passwords.
const (
	passwordBytesMax = 72 // bcrypt ignores the rest
	// hashCostMax limits the cost of a hash that a client computed itself:
	// every login of the user costs this member 2^cost rounds.
	hashCostMax = 18
)

// errPasswordTooLong has bcrypt's text, as etcd returns it.
var errPasswordTooLong = status.Error(codes.Unknown, bcrypt.ErrPasswordTooLong.Error())

// passwords hashes and compares passwords, a few at a time: bcrypt is slow on
// purpose, and a client that guesses passwords must not take the processors
// from all others.
type passwords struct {
	cost     int
	slots    chan struct{}
	verified *passwordCache
	// dummyHash is compared for unknown users, so that the response time doesn't reveal which users exist.
	dummyHash   func() []byte
	compareHash func(hash, password []byte) error // bcrypt, except in tests
}

// newPasswords takes bcrypt's cost. An invalid one means the default, as in
// etcd.
func newPasswords(cost int) *passwords {
	if cost < bcrypt.MinCost || cost > bcrypt.MaxCost {
		cost = bcrypt.DefaultCost
	}
	return &passwords{
		cost:        cost,
		compareHash: bcrypt.CompareHashAndPassword,
		verified:    newPasswordCache(),
		slots:       make(chan struct{}, max(runtime.GOMAXPROCS(0)/2, 1)),
		dummyHash: sync.OnceValue(func() []byte {
			h, _ := bcrypt.GenerateFromPassword([]byte("nobody's"), cost) // short enough, a valid cost
			return h
		}),
	}
}

// takeSlot waits for a free bcrypt slot. If err is nil, the caller must call done.
func (p *passwords) takeSlot(ctx context.Context) (done func(), err error) {
	endTurn, err := budget.ConnOf(ctx).Hash(ctx, cap(p.slots))
	if err != nil {
		return nil, ToGRPC(err)
	}
	if err := p.awaitSlot(ctx); err != nil {
		endTurn()
		return nil, err
	}
	return func() { <-p.slots; endTurn() }, nil
}

func (p *passwords) awaitSlot(ctx context.Context) error {
	defer activity.TraceOf(ctx).Time(activity.Queue, stopwatch.Start())
	select {
	case p.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ToGRPC(ctx.Err())
	}
}

// hash returns a password's hash.
func (p *passwords) hash(ctx context.Context, password string) ([]byte, error) {
	if len(password) > passwordBytesMax {
		return nil, errPasswordTooLong
	}
	done, err := p.takeSlot(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	defer activity.TraceOf(ctx).Time(activity.Work, stopwatch.Start())
	return bcrypt.GenerateFromPassword([]byte(password), p.cost)
}

// compare reports whether a password is the named user's. It takes as long for a user that doesn't exist or has no
// password as for a wrong password. As in etcd, only the first passwordBytesMax bytes count: older versions of etcd
// accepted longer passwords, and their users may have been imported.
//
// The cache is consulted only inside a slot, which a miss holds for a whole comparison even if ctx ends. Otherwise a
// client could test guesses against the cache, and cancel each guess that doesn't succeed at once.
//
// A connection that has just presented the user's password needs no slot to present the password again, because the Go
// client logs in for each stream. That connection may be a proxy's, so a miss still blocks it for a whole comparison.
func (p *passwords) compare(ctx context.Context, users *auth.View, name, password string) (bool, error) {
	conn, u := budget.ConnOf(ctx), users.User(name)
	if conn == nil {
		conn = new(budget.Conn)
	}
	endTurn, err := conn.Hash(ctx, cap(p.slots))
	if err != nil {
		return false, ToGRPC(err)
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
func (p *passwords) matches(u *auth.User, password string) bool {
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
