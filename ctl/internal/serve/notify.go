package serve

import (
	"log/slog"

	"github.com/coreos/go-systemd/v22/daemon"
)

// notifyReady tells systemd that this process serves clients, if it was started by a
// unit with Type=notify. Without that notification the unit stays "activating", and
// systemd kills it after a minute and a half.
func notifyReady(log *slog.Logger) {
	if _, err := daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		log.Warn("failed to notify systemd for readiness", "error", err.Error())
	}
}
