package serve

import (
	"log/slog"
	"strings"
	"sync"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// notifyReady tells systemd that this process serves clients, if it was started by a
// unit with Type=notify. Without that notification the unit stays "activating", and
// systemd kills it after a minute and a half.
func notifyReady(log *slog.Logger) {
	if _, err := daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		log.Warn("failed to notify systemd for readiness", "error", err.Error())
	}
}

// statusBytesMax keeps a notification below systemd's limit of 4,096 bytes.
const statusBytesMax = 2000

// startStatus is the line in "systemctl status" that gives the reason for a starting member's wait.
type startStatus struct {
	out *logpipe.Writer // a socket that nobody reads blocks its senders

	mu    sync.Mutex
	shown string
	ended bool
}

func newStartStatus() *startStatus { return &startStatus{out: logpipe.New(notifySocket{}, nil)} }

func (s *startStatus) show(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended && text != s.shown {
		s.shown = text
		s.send(text)
	}
}

// end removes the line, and ignores later texts.
func (s *startStatus) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		s.ended = true
		s.send("")
		s.out.Flush()
	}
}

// send sends text as one line, because systemd takes each line for a command, and peers supply parts of the text.
func (s *startStatus) send(text string) {
	text = strings.Join(strings.Fields(text), " ")
	text = cli.Visible(text)
	text = strings.ToValidUTF8(text[:min(len(text), statusBytesMax)], "")
	_, _ = s.out.Write([]byte("STATUS=" + text)) // notifyReady reports a socket that doesn't work
}

// notifySocket sends each write as one notification.
type notifySocket struct{}

func (notifySocket) Write(p []byte) (int, error) {
	_, err := daemon.SdNotify(false, string(p))
	return len(p), err
}
