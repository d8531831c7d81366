package budget

import (
	"context"
	"weak"

	"google.golang.org/grpc/peer"
)

// ConnID identifies a client's connection, as a key of a map. The zero value means that the connection is unknown.
type ConnID struct {
	// conn is weak, because an open wait can outlast its connection.
	conn weak.Pointer[Conn]
	// remote is set only if another program serves api.Service on its own listener. A member can't use the address: all
	// clients of a Unix socket have the same address, and the gateway's requests have none.
	remote string
}

// ConnIDOf returns the ID of a request's connection.
func ConnIDOf(ctx context.Context) ConnID {
	if conn := ConnOf(ctx); conn != nil {
		return ConnID{conn: weak.Make(conn)}
	}
	if p, ok := peer.FromContext(ctx); ok && p.Addr != nil {
		return ConnID{remote: p.Addr.String()}
	}
	return ConnID{}
}
