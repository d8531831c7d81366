package api

import (
	"context"
	"weak"

	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/server/internal/budget"
)

// connID identifies a client's connection, as a key of a map. The zero value means that the connection is unknown.
type connID struct {
	// conn is weak, because an open wait can outlast its connection.
	conn weak.Pointer[budget.Conn]
	// remote is set only if another program serves the Service on its own listener. A member can't use the address: all
	// clients of a Unix socket have the same address, and the gateway's requests have none.
	remote string
}

func connIDOf(ctx context.Context) connID {
	if conn := budget.ConnOf(ctx); conn != nil {
		return connID{conn: weak.Make(conn)}
	}
	if p, ok := peer.FromContext(ctx); ok && p.Addr != nil {
		return connID{remote: p.Addr.String()}
	}
	return connID{}
}
