package api

import (
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/server/internal/budget"
)

// authorizer identifies a request's caller and checks the caller's permission.
type authorizer struct {
	backend Backend
	// certUsers: the common name of a verified client certificate is a user's
	// name.
	certUsers bool
}

// caller authenticates a request against a view of the users. The result is the zero Caller while auth is off, or if
// the request has neither token nor certificate. An error means that the token is invalid.
func (a authorizer) caller(ctx context.Context, v *auth.View) (auth.Caller, error) {
	if !v.Enabled() {
		return auth.Caller{}, nil
	}
	if text, shown := shownToken(ctx); shown {
		c, err := a.backend.Tokens().Who(text, v)
		if err != nil || c.Name == "" || c.Revision == 0 {
			return auth.Caller{}, err
		}
		return c, nil
	}
	md, ok := metadata.FromIncomingContext(ctx)
	if !ok {
		return auth.Caller{}, nil
	}
	if name := a.certName(ctx, md); name != "" {
		return auth.Caller{Name: name, Revision: v.Revision()}, nil
	}
	return auth.Caller{}, nil
}

// UserOf returns the name of a request's user for diagnostics, or "". It proves no permission: a token that was valid on
// the connection keeps its name after it has expired.
func (g *Guard) UserOf(ctx context.Context) string {
	users := g.backend.Auth()
	if !users.Enabled() {
		return ""
	}
	token, _ := shownToken(ctx)
	conn := budget.ConnOf(ctx)
	if conn != nil {
		if last := conn.Login.Load(); last != nil && last.Token == token {
			return last.User
		}
	}
	c, _ := g.authorizer.caller(ctx, users) // an invalid token has no user
	if conn != nil && token != "" && c.Name != "" {
		conn.Login.Store(&budget.Login{Token: token, User: c.Name})
	}
	return c.Name
}

// shownToken returns the token from the metadata field of either the Go client or HTTP. As in etcd, an empty token
// counts as present.
func shownToken(ctx context.Context) (string, bool) {
	for _, field := range [...]string{rpctypes.TokenFieldNameGRPC, rpctypes.TokenFieldNameSwagger} {
		if v := metadata.ValueFromIncomingContext(ctx, field); len(v) > 0 {
			return strings.TrimPrefix(v[0], "Bearer "), true
		}
	}
	return "", false
}

// certName returns the common name of the client's verified certificate. It returns "" for a request from the JSON
// gateway, whose certificate is not the client's.
func (a authorizer) certName(ctx context.Context, md metadata.MD) string {
	p, ok := peer.FromContext(ctx)
	if !a.certUsers || !ok || len(md.Get("grpcgateway-accept")) > 0 {
		return ""
	}
	tls, ok := p.AuthInfo.(credentials.TLSInfo)
	if !ok {
		return ""
	}
	for _, chain := range tls.State.VerifiedChains {
		if len(chain) > 0 {
			return boundedName(chain[0].Subject.CommonName)
		}
	}
	return ""
}

// boundedName returns name, or "" if it is too long for a user name.
func boundedName(name string) string {
	if len(name) > auth.NameBytesMax {
		return ""
	}
	return name
}

// require returns the caller if check permits it. If the member's applied state denies the caller, require retries with
// a linearizable view, because the token, user or permission may be new. If that read fails, require returns the read's
// error, because clients treat a denial as final.
func (a authorizer) require(ctx context.Context, check func(*auth.View, auth.Caller) error) (auth.Caller, error) {
	v := a.backend.Auth()
	c, err := a.caller(ctx, v)
	if err == nil {
		err = check(v, c)
	}
	if err == nil {
		return c, nil
	}
	return a.confirm(ctx, check)
}

// confirm returns the caller if check permits it in a linearizable view.
func (a authorizer) confirm(ctx context.Context, check func(*auth.View, auth.Caller) error) (auth.Caller, error) {
	newest, err := a.confirmedView(ctx)
	if err != nil {
		return auth.Caller{}, err
	}
	c, err := a.caller(ctx, newest.Auth())
	if err == nil {
		err = check(newest.Auth(), c)
	}
	return c, err
}

// readSession begins the session of a long call, if its caller may read [key, end). A certificate is recorded even
// while auth is off, so that the call continues when auth is enabled.
func (a authorizer) readSession(ctx context.Context, key, end []byte) (session auth.Session, err error) {
	_, err = a.require(ctx, func(v *auth.View, c auth.Caller) error {
		session = v.Session(c)
		return v.Keys(c, auth.Read, key, end)
	})
	if a.certUsers {
		md, _ := metadata.FromIncomingContext(ctx)
		if _, hasToken := shownToken(ctx); !hasToken {
			session = auth.Session{Name: a.certName(ctx, md), Certified: true}
		}
	}
	return session, err
}

func checkLogin(v *auth.View, c auth.Caller) error { return v.Login(c) }
func checkAdmin(v *auth.View, c auth.Caller) error { return v.Admin(c) }

// checkUser is checkLogin for a change. It also refuses a certificate whose user doesn't exist.
func checkUser(v *auth.View, c auth.Caller) error {
	if c.Name != "" && v.User(c.Name) == nil {
		return auth.ErrDenied
	}
	return v.Login(c)
}

// callerKey is the key of the caller in the context of Backend.Propose.
type callerKey struct{}

// withCaller returns a context for Backend.Propose.
func withCaller(ctx context.Context, c auth.Caller) context.Context {
	if c == (auth.Caller{}) {
		return ctx
	}
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller from the context of Backend.Propose. It is the zero Caller for the member's own commands,
// and while auth is off.
func CallerOf(ctx context.Context) auth.Caller {
	c, _ := ctx.Value(callerKey{}).(auth.Caller)
	return c
}

// credentialsRefused reports whether a request was refused because of its token
// or certificate, or because the auth table has changed: with newer state, or
// another token, it may succeed.
func credentialsRefused(err error) bool {
	return errors.Is(err, auth.ErrInvalidToken) || errors.Is(err, auth.ErrOldRevision) || errors.Is(err, auth.ErrUserEmpty)
}
