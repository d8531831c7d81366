package reason

import "context"

type listenerKey struct{}

// WithWaitListener returns a context for a member's start. listen learns what the member waits for, in words for an
// operator. listen must be safe for concurrent use, and can get the same text repeatedly.
func WithWaitListener(ctx context.Context, listen func(text string)) context.Context {
	return context.WithValue(ctx, listenerKey{}, listen)
}

// AnnounceWait passes text to the listener of a start's context, if there is one.
func AnnounceWait(ctx context.Context, text string) {
	if listen, ok := ctx.Value(listenerKey{}).(func(string)); ok {
		listen(text)
	}
}
