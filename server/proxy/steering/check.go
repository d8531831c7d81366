package steering

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"time"
)

const (
	checkPause = 500 * time.Millisecond
	lateAfter  = time.Second
	// checkTimeout separates a busy member from a hung member. With checkPause, it leaves clients a second to reconnect
	// within five default election timeouts.
	checkTimeout = 3500 * time.Millisecond

	// Members may log each check that fails or that they reject, so such checks become rarer, up to these pauses.
	failingPauseMax     = 5 * time.Second
	unsupportedPauseMax = time.Hour
	// unsupportedLogged is the number of consecutive unsupported checks that is logged. A restart can cause fewer.
	unsupportedLogged = 3
)

// A Check asks a member whether it is ready, and returns when ctx ends at the latest. An error means that the member
// is not ready, unless the error wraps ErrUnreachable or ErrUnsupported.
type Check func(ctx context.Context) error

var (
	// ErrUnreachable means that no connection could be opened. That alone evicts no member: a member that is stopping
	// refuses new connections while it completes its requests.
	ErrUnreachable = errors.New("cannot connect")
	// ErrUnsupported means that the response says nothing about the member's health.
	ErrUnsupported = errors.New("no usable response")

	errTimeout = fmt.Errorf("no response to a health check within %v", checkTimeout)
)

// Run checks the member until ctx ends, and then removes the member from the monitor. A sole member is not checked.
func (m *Member) Run(ctx context.Context, check Check, link Link) {
	defer m.monitor.remove(m)
	unsupported := 0 // consecutive checks
	for {
		m.rest(ctx)
		pause := checkPause
		if m.begin() {
			began := time.Now()
			err := m.ask(ctx, check, link)
			if ctx.Err() != nil {
				return
			}
			pause = m.record(began, err)
			if errors.Is(err, ErrUnsupported) {
				unsupported++
				pause = m.unsupportedPause(unsupported, err)
			} else {
				unsupported = 0
			}
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// begin starts a check, unless checks are off or the proxy has no other member to choose.
func (m *Member) begin() bool {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	m.checking = len(m.monitor.members) > 1 && !m.monitor.Off
	if !m.checking && m.Rank() == Unchecked { // no check will end the wait of its clients
		m.setRank(Healthy)
	}
	return m.checking
}

// ask runs one check, and demotes the member as soon as the check is late.
func (m *Member) ask(ctx context.Context, check Check, link Link) error {
	ctx, cancel := WithTimeout(ctx, link, checkTimeout)
	defer cancel()
	late := time.AfterFunc(lateAfter, func() {
		m.monitor.mu.Lock()
		defer m.monitor.mu.Unlock()
		if m.checking {
			m.demote(Slow)
		}
	})
	defer late.Stop()
	err := check(ctx)
	if err != nil && ctx.Err() != nil {
		return errTimeout
	}
	return err
}

// record applies the result of a check, and returns the pause before the next check.
func (m *Member) record(began time.Time, err error) time.Duration {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	m.checking = false
	switch {
	case err == nil && time.Since(began) < lateAfter:
		m.passed(began)
	case err == nil:
		m.readySince = time.Time{}
		m.setRank(Slow)
	case errors.Is(err, ErrUnsupported), errors.Is(err, ErrUnreachable) && m.failingSince.IsZero():
		m.readySince = time.Time{}
		m.setRank(Healthy)
	default:
		m.failed(began, err)
		return min(max(checkPause, time.Since(m.failingSince)/8), failingPauseMax)
	}
	m.failingSince = time.Time{}
	if m.steady() {
		return m.untilSharedCheck()
	}
	return checkPause
}

// untilSharedCheck returns the time until the next check, on a schedule that depends only on the wall clock and the
// member's address. The checks of all proxies then arrive together, so the member wakes once for them, and they share a
// round of messages to a quorum. Different members have different schedules, which spreads the leader's work. A member
// that isn't steady yet keeps the full pause, with which it becomes a witness at its third pass.
func (m *Member) untilSharedCheck() time.Duration {
	shifted := time.Now().Add(time.Duration(crc32.ChecksumIEEE([]byte(m.address))))
	return shifted.Truncate(checkPause).Add(checkPause).Sub(shifted)
}

// unsupportedPause returns the pause after n consecutive unsupported checks, and logs that the checks don't work.
func (m *Member) unsupportedPause(n int, cause error) time.Duration {
	if n == unsupportedLogged {
		m.monitor.log.Warn("cannot check a member's health; using the member regardless", "address", m.address, "error", cause.Error())
	}
	pause := checkPause
	for i := 1; i < n && pause < unsupportedPauseMax; i++ {
		pause *= 4
	}
	return min(pause, unsupportedPauseMax)
}
