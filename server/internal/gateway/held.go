package gateway

import (
	"context"

	"google.golang.org/protobuf/proto"
)

// Held is a reply that holds memory of a limited budget until it is sent.
type Held interface {
	// Unwrap returns the message itself.
	Unwrap() proto.Message
	// Release gives the memory back. It may be called more than once.
	Release()
}

// releases are the replies to release when a request's answer was sent.
type releases struct{ held []Held }

type releasesKey struct{}

// holdUntilSent releases a reply at the end of its HTTP request, when its JSON
// text is no longer needed; at once if there is no such request.
func holdUntilSent(ctx context.Context, h Held) {
	r, ok := ctx.Value(releasesKey{}).(*releases)
	if !ok {
		h.Release()
		return
	}
	r.held = append(r.held, h)
}

func (r *releases) releaseAll() {
	for _, h := range r.held {
		h.Release()
	}
}
