package token

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/internal/base/userfile"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
)

// DefaultJWTTTL is how long a JWT is valid if the options don't say.
const DefaultJWTTTL = 5 * time.Minute

// JWT signs and verifies JSON web tokens. It is safe for concurrent use.
type JWT struct {
	method  jwt.SigningMethod
	sign    any // nil: verifies only
	verify  any
	ttl     time.Duration
	parser  *jwt.Parser
	signNow func() time.Time
	lineage func() uint64
}

// claims are etcd's, and two that only members sign. etcd's fields are pointers so that a missing one can be told
// from an empty one.
type claims struct {
	Username *string  `json:"username"`
	Revision *float64 `json:"revision"`
	// Revisions go back at a restore, so they can't show that a token is from another history or for another password.
	Lineage uint64 `json:"holdfast_lineage,omitempty,string"`
	Login   string `json:"holdfast_login,omitempty"` // see loginID
	jwt.RegisteredClaims
}

// loginID changes with the user's password, and when auth is enabled again. It reveals nothing about the password,
// because the salt in the password's hash is secret.
func loginID(u *auth.User, v *auth.View) string {
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%d %d %s", v.EnabledAt(), u.Since, u.Hash)))
}

// ErrVerifyOnly: this member has no key to sign with. The text is etcd's.
var ErrVerifyOnly = errors.New("auth: token signing attempted with verify-only key")

// newJWT reads the keys that options name.
func newJWT(options map[string]string, lineage func() uint64) (*JWT, error) {
	t := &JWT{ttl: DefaultJWTTTL, signNow: time.Now, lineage: lineage}
	if v := options["ttl"]; v != "" {
		var err error
		if t.ttl, err = time.ParseDuration(v); err != nil || t.ttl <= 0 {
			return nil, fmt.Errorf("%w: ttl=%s is not a duration such as 5m", ErrOptions, v)
		}
	}
	t.method = jwt.GetSigningMethod(options["sign-method"])
	if t.method == nil {
		return nil, fmt.Errorf("%w: sign-method=%s is not RS, PS, ES or HS with 256, 384 or 512, or EdDSA", ErrOptions, options["sign-method"])
	}
	public, err := t.keyFile(options, "pub-key")
	if err != nil {
		return nil, err
	}
	private, err := t.keyFile(options, "priv-key")
	if err != nil {
		return nil, err
	}
	if err := t.keys(private, public); err != nil {
		return nil, err
	}
	t.parser = jwt.NewParser(jwt.WithValidMethods([]string{t.method.Alg()}))
	return t, nil
}

// keyFile returns the text of a PEM file, or the exact bytes of an HMAC secret.
func (t *JWT) keyFile(options map[string]string, name string) ([]byte, error) {
	file := options[name]
	if file == "" {
		return nil, nil
	}
	b, err := userfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrOptions, name, err)
	}
	if isHMAC(t.method) {
		return b, nil
	}
	// The text around a PEM block may have any encoding, and must not stop a member.
	text, err := io.ReadAll(textfile.NewReader(bytes.NewReader(b)))
	if err != nil {
		return nil, fmt.Errorf("%w: %s must be a PEM file: %w", ErrOptions, name, err)
	}
	return text, nil
}

// keys sets the keys to sign and to verify with.
func (t *JWT) keys(private, public []byte) error {
	if len(private) == 0 && (len(public) == 0 || isHMAC(t.method)) {
		return fmt.Errorf("%w: missing key data", ErrOptions)
	}
	if isHMAC(t.method) {
		t.sign, t.verify = private, private
		return nil
	}
	if len(public) > 0 {
		key, err := parsePublic(t.method, public)
		if err != nil {
			return fmt.Errorf("%w: pub-key: %w; use a PEM file in UTF-8", ErrOptions, err)
		}
		t.verify = key
	}
	if len(private) == 0 {
		return nil
	}
	key, err := parsePrivate(t.method, private)
	if err != nil {
		return fmt.Errorf("%w: priv-key: %w; use a PEM file in UTF-8", ErrOptions, err)
	}
	own := key.Public()
	if t.verify != nil && !own.(interface{ Equal(crypto.PublicKey) bool }).Equal(t.verify) {
		return fmt.Errorf("%w: public and private keys don't match", ErrOptions)
	}
	t.sign, t.verify = key, own
	return nil
}

func isHMAC(m jwt.SigningMethod) bool {
	_, is := m.(*jwt.SigningMethodHMAC)
	return is
}

var errMethod = errors.New("sign-method has no supported key type")

func parsePublic(m jwt.SigningMethod, pem []byte) (any, error) {
	switch m.(type) {
	case *jwt.SigningMethodRSA, *jwt.SigningMethodRSAPSS:
		return jwt.ParseRSAPublicKeyFromPEM(pem)
	case *jwt.SigningMethodECDSA:
		return jwt.ParseECPublicKeyFromPEM(pem)
	case *jwt.SigningMethodEd25519:
		return jwt.ParseEdPublicKeyFromPEM(pem)
	}
	return nil, errMethod
}

func parsePrivate(m jwt.SigningMethod, pem []byte) (crypto.Signer, error) {
	switch m.(type) {
	case *jwt.SigningMethodRSA, *jwt.SigningMethodRSAPSS:
		return jwt.ParseRSAPrivateKeyFromPEM(pem)
	case *jwt.SigningMethodECDSA:
		return jwt.ParseECPrivateKeyFromPEM(pem)
	case *jwt.SigningMethodEd25519:
		key, err := jwt.ParseEdPrivateKeyFromPEM(pem)
		if err != nil {
			return nil, err
		}
		return key.(crypto.Signer), nil
	}
	return nil, errMethod
}

// Sign implements Keeper.
func (t *JWT) Sign(u *auth.User, v *auth.View) (string, error) {
	if t.sign == nil {
		return "", ErrVerifyOnly
	}
	r := float64(v.Revision())
	return jwt.NewWithClaims(t.method, claims{Username: &u.Name, Revision: &r, Lineage: t.lineage(), Login: loginID(u, v),
		RegisteredClaims: jwt.RegisteredClaims{ExpiresAt: jwt.NewNumericDate(t.signNow().Add(t.ttl))},
	}).SignedString(t.sign)
}

// Prefix implements Keeper.
func (*JWT) Prefix() string { return "" }

// Assigned implements Keeper: JWTs are not stored.
func (*JWT) Assigned(state.Token) {}

// textMax is the longest token that is parsed; a real one has some hundred
// bytes.
const textMax = 8 << 10

// Who implements Keeper. A void token is refused even for requests that need no permission.
func (t *JWT) Who(text string, v *auth.View) (auth.Caller, error) {
	if len(text) > textMax || strings.Count(text, ".") != 2 {
		return auth.Caller{}, auth.ErrInvalidToken
	}
	var c claims
	parsed, err := t.parser.ParseWithClaims(text, &c, func(*jwt.Token) (any, error) { return t.verify, nil })
	if err != nil || !parsed.Valid || c.Username == nil || c.Revision == nil {
		return auth.Caller{}, auth.ErrInvalidToken
	}
	r := *c.Revision
	if r < 0 || r != math.Trunc(r) || r >= 1<<63 {
		return auth.Caller{}, auth.ErrInvalidToken
	}
	u := v.User(*c.Username)
	if u == nil || uint64(r) < u.Since || t.isOfOtherLogin(&c, u, v) {
		return auth.Caller{}, auth.ErrInvalidToken
	}
	return auth.Caller{Name: u.Name, Revision: uint64(r)}, nil
}

// isOfOtherLogin reports whether a member signed the claims in another history, or for another password. Other signers
// omit those claims, and may choose a revision in the future.
func (t *JWT) isOfOtherLogin(c *claims, u *auth.User, v *auth.View) bool {
	if lineage := t.lineage(); c.Lineage != 0 && lineage != 0 && c.Lineage != lineage {
		return true
	}
	return c.Login != "" && c.Login != loginID(u, v)
}
