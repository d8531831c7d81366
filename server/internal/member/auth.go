package member

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/server/auth"
	"github.com/holdfast-db/holdfast/server/internal/settings"
	"github.com/holdfast-db/holdfast/server/token"
)

// authState holds the data for permission checks on client requests: the users and roles as of the last applied
// change, and the authentication tokens.
type authState struct {
	view   atomic.Pointer[auth.View]
	tokens token.Keeper
}

// defaultTokenTTL is the lifetime of an authentication token if --auth-token-ttl is 0. The value is etcd's
// default.
const defaultTokenTTL = 300 * time.Second

// openAuth reads --auth-token and the key files that it names.
func openAuth(set *settings.Settings, log *slog.Logger) (*authState, error) {
	ttl := time.Duration(set.AuthTokenTTL) * time.Second
	if ttl <= 0 {
		ttl = defaultTokenTTL
	}
	keeper, warnings, err := token.New(set.AuthToken, ttl)
	if err != nil {
		return nil, err
	}
	for _, w := range warnings {
		log.Warn(w)
	}
	return &authState{tokens: keeper}, nil
}
