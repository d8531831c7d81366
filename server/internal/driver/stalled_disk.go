package driver

import (
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// Stranded returns a channel that is closed once this member can't catch up without its disk. After the disk has
// responded, Stranded returns a new channel.
func (m *Member) Stranded() <-chan struct{} { return m.published.conditions.Begun(condition.Stranded) }

// ProposeUnawaited submits a command whose outcome nobody needs, even if this member is stranded.
func (m *Member) ProposeUnawaited(caller auth.Caller, body state.Body) {
	if encoded, err := state.EncodeBody(body); err == nil {
		m.driver.submit(&replica.Request{Kind: replica.Write, Body: encoded, Caller: caller, Unawaited: true, Done: func(replica.Reply) {}})
	}
}

// publishStranded records and logs the beginning and the end of a stranding. The caller must be running the core actor.
func (m *Member) publishStranded() {
	stranded := m.replica.Core.Stranded()
	switch changed := m.published.conditions.Store(condition.Stranded, stranded); {
	case !changed:
	case stranded:
		m.log.Warn("rejecting requests: this member can't catch up until its disk responds", "dir", m.set.WALDir)
	default:
		m.log.Info("accepting requests again after a disk stall", "dir", m.set.WALDir)
	}
}
