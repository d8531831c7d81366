package driver

import (
	"log/slog"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/settings"
)

// auditLinesMax is how many lines with one message are logged in a second. Each message has its own limit, so that
// a flood of one change can't hide another.
const auditLinesMax = 100

// audit logs changes to users, roles, authentication and alarms, with etcd's messages. Every member logs a change
// when it applies the change, because the member that received the request may never learn the outcome. Only the
// apply actor uses an audit.
type audit struct {
	log *slog.Logger
	// commit and last describe the WAL at startup. The entries up to commit are history, and aren't logged again. The
	// stored commit index lags, so the previous process may also have logged the entries up to last.
	commit, last uint64
	alarms       []state.Alarm // as last logged
	alarmsAt     uint64        // the applied index at that time
	rates        map[string]*logging.Rate
	leases       leaseLines
}

func newAudit(log *slog.Logger) *audit {
	return &audit{log: log, rates: map[string]*logging.Rate{}, leases: leaseLines{log: log}}
}

// authChanged implements replica.Config.AuthAudit.
func (a *audit) authChanged(index uint64, by auth.Caller, change auth.Change) {
	if index <= a.commit {
		return
	}
	message, fields := describeChange(change)
	if by.Name != "" {
		fields = append(fields, "by", logging.Text(by.Name))
	}
	if log := a.logger(message, index); log != nil {
		log.Info(message, append(fields, "index", index)...)
	}
}

// describeChange returns the log message and the fields for a change. They never include a password hash.
func describeChange(change auth.Change) (message string, fields []any) {
	text := logging.Text
	switch c := change.(type) {
	case *auth.Enable:
		return "enabled authentication", nil
	case *auth.Disable:
		return "disabled authentication", nil
	case *auth.UserAdd:
		return "added a user", []any{"user-name", text(c.Name)}
	case *auth.UserDelete:
		return "deleted a user", []any{"user-name", text(c.Name)}
	case *auth.UserPassword:
		return "changed a password of a user", []any{"user-name", text(c.Name)}
	case *auth.UserGrant:
		return "granted a role to a user", []any{"user-name", text(c.User), "added-role-name", text(c.Role)}
	case *auth.UserRevoke:
		return "revoked a role from a user", []any{"user-name", text(c.User), "revoked-role-name", text(c.Role)}
	case *auth.RoleAdd:
		return "created a role", []any{"role-name", text(c.Name)}
	case *auth.RoleDelete:
		return "deleted a role", []any{"role-name", text(c.Name)}
	case *auth.RoleGrant:
		p := c.Permission
		return "granted/updated a permission to a user", []any{"role-name", text(c.Role),
			"permission-name", accessNames[p.Access], "key", text(string(p.Key)), "range-end", text(string(p.End))}
	case *auth.RoleRevoke:
		return "revoked a permission on range", []any{"role-name", text(c.Role), "key", text(string(c.Key)), "range-end", text(string(c.End))}
	}
	return "changed users or roles", nil
}

var accessNames = map[auth.Access]string{auth.Read: "READ", auth.Write: "WRITE", auth.ReadWrite: "READWRITE"}

// logAlarms logs how the alarms of s differ from those of the previous call. Comparing the lists also covers alarms
// that arrive in a snapshot, or end with a member's removal. After a restart, it reports the alarms that remain.
func (a *audit) logAlarms(s *state.State) {
	if s.AppliedIndex() < a.commit {
		return
	}
	now := s.Alarms()
	for _, alarm := range now {
		if slices.Contains(a.alarms, alarm) {
			continue
		}
		if log := a.logger("alarm raised", a.alarmsAt+1); log != nil {
			log.Warn("alarm raised", append(alarmFields(alarm), "action", "run holdfast status, which shows the cause and the next step")...)
		}
	}
	for _, alarm := range a.alarms {
		if slices.Contains(now, alarm) {
			continue
		}
		if log := a.logger("alarm disarmed", a.alarmsAt+1); log != nil {
			log.Info("alarm disarmed", alarmFields(alarm)...)
		}
	}
	a.alarms, a.alarmsAt = now, s.AppliedIndex()
}

func alarmFields(a state.Alarm) []any {
	kind := a.Kind.String()
	if a.Kind == state.AlarmConflict {
		kind = "CONFLICT" // as holdfast status shows it; the remedy for CORRUPT would destroy data
	}
	return []any{"alarm", kind, "from", settings.Hex(a.Member)}
}

// logger returns the logger for a line with the given message, or nil if the line must be left out. first is the
// earliest entry that can have caused the change.
func (a *audit) logger(message string, first uint64) *slog.Logger {
	if a.rates[message] == nil {
		a.rates[message] = new(logging.Rate)
	}
	ok, leftOut, _ := a.rates[message].Take(time.Now(), auditLinesMax)
	if !ok {
		return nil
	}
	log := a.log
	if leftOut > 0 {
		log = log.With("left-out", leftOut)
	}
	if first <= a.last {
		log = log.With("replayed", true)
	}
	return log
}
