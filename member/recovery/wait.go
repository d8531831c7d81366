package recovery

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/wal"
)

// retry calls try() until it succeeds, and logs the given message between attempts. It gives up once the total time
// exceeds timeoutFor(err), where err is the latest error.
func (s *starter) retry(waiting string, try func() error, timeoutFor func(error) time.Duration) error {
	for began := s.host.Now(); ; {
		err := try()
		if err == nil || s.host.Now()-began > timeoutFor(err) {
			return err
		}
		if why := (settingsMismatch{}); errors.As(err, &why) {
			s.host.Explain(why.Error())
		}
		s.warn(waiting, err.Error())
		if cancelled := s.host.Sleep(joinPause); cancelled != nil {
			return fmt.Errorf("%w after: %v", cancelled, err)
		}
	}
}

// waitForOperator reports a condition and keeps the process alive, without serving, until the start is
// canceled. If the process exited, a service manager would only restart it, and health probes couldn't show the
// reason.
func (s *starter) waitForOperator(c reason.Condition) error {
	s.host.Report(c)
	for {
		if err := s.host.Sleep(time.Hour); err != nil {
			return err
		}
	}
}

// retryWhileDiskFull calls step(), and retries for as long as it fails because the disk is full. It retries only if
// this member is rejoining or has old data in asidedir.Name, because an operator can then free space by deleting the
// old data. A failed WAL write or sync (wal.ErrFailed) is never retried, even if a full disk has caused it.
func (s *starter) retryWhileDiskFull(step func() error) error {
	for {
		err := step()
		if !errors.Is(err, disk.ErrNoSpace) || errors.Is(err, wal.ErrFailed) || !s.result.Rejoined && !s.hasSetAside() {
			return err
		}
		text := fmt.Sprintf("the disk is full, and set-aside data is never deleted automatically; free some space, or run: holdfast set-aside delete %s", s.dirArguments())
		s.host.Report(reason.Condition{Code: reason.NoRoomToRejoin, Text: text})
		s.warn("waiting for disk space", text)
		if err := s.host.Sleep(rejoinPause); err != nil {
			return err
		}
	}
}

// warning is a log message that a waiting member repeats.
type warning struct {
	message     string
	next, pause time.Duration
}

// warn logs a message and its reason, and rate-limits repeated calls with the same message. The first call logs at
// once, the next logs only after a minute, and the interval then doubles up to an hour.
func (s *starter) warn(message, why string, args ...any) {
	i := slices.IndexFunc(s.warnings, func(w warning) bool { return w.message == message })
	if i < 0 {
		i, s.warnings = len(s.warnings), append(s.warnings, warning{message: message, pause: time.Minute})
	}
	if w, now := &s.warnings[i], s.host.Now(); now >= w.next {
		w.next, w.pause = now+w.pause, min(2*w.pause, time.Hour)
		s.host.Warn(message, append([]any{"reason", why}, args...)...)
	}
}
