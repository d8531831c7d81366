package serve

import (
	"log/slog"
	"strings"
	"sync"

	"github.com/coreos/go-systemd/v22/daemon"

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

// startStatus is the line in "systemctl status" that says what a starting member waits for.
type startStatus struct {
	mu    sync.Mutex
	shown string
	ended bool
}

func (s *startStatus) show(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended && text != s.shown {
		s.shown = text
		notifyStatus(text)
	}
}

// end removes the line, and ignores later texts.
func (s *startStatus) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		s.ended = true
		notifyStatus("")
	}
}

// notifyStatus sends text as one line, because systemd takes each line for a command, and peers supply parts of the text.
func notifyStatus(text string) {
	text = strings.Join(strings.Fields(text), " ")
	text = cli.Visible(text)
	text = strings.ToValidUTF8(text[:min(len(text), statusBytesMax)], "")
	_, _ = daemon.SdNotify(false, "STATUS="+text) // notifyReady reports a socket that doesn't work
}
