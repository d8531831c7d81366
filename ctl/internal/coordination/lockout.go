package coordination

import (
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// lockoutAfter is the time after which a refused login counts as final. The time lets a script delete and add a user,
// or change a password back, without stopping that user's services.
const lockoutAfter = 10 * time.Second

// lockout notices that the cluster permanently refuses this process's credentials. A process reads its password or token
// only at its start, so only a restart can help. A denied permission doesn't count, because a restart changes nothing.
// Nor does any refusal of a process without a password or token, as after "auth enable": a restart would be refused too,
// and a replaced certificate needs no restart.
type lockout struct {
	end time.Duration // a reading of uptime, from which a refusal is final; 0 unless the last login was refused
}

// isFinal takes the result of each request that a member has responded to.
func (l *lockout) isFinal(c *cluster, result error) bool {
	hasSecret := c.config.Password != "" || c.config.Token != ""
	refused := errors.As(c.flags.ExplainRefusal(result), new(*conn.LoginError)) || errors.Is(result, rpctypes.ErrInvalidAuthToken)
	if !hasSecret || !refused {
		l.end = 0
		return false
	}
	if l.end == 0 {
		l.end = uptime() + lockoutAfter
	}
	return uptime() >= l.end
}

func (w *wrapper) logLockout() {
	w.logf("the login has been refused for %v: stopping the command, so that a restart can read new credentials", lockoutAfter)
}
