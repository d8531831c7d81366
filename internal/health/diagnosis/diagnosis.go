// Package diagnosis defines the gRPC service behind "holdfast top" and "holdfast du". etcd has no such service.
//
// Each method is a server stream of google.protobuf.BytesValue messages that hold JSON. The methods are streams so that
// their duration stays out of the alerts on unary calls. A member responds from its own state, without a quorum. No message
// contains a stored value.
//
// Both commands must work when the cluster doesn't, so they carry the password instead of a token. A member at its
// connection limit responds at its peer port, because spare slots on the client port would go to the client that leaks.
// "du" walks a view in key order, so it holds only one child prefix and the largest rows at a time.
package diagnosis

import (
	"slices"
	"sort"
	"unicode/utf8"
)

// The names of the service and its methods.
const (
	Service = "holdfast.v1.Diagnosis"
	// MembersMethod returns a list of [Member].
	MembersMethod = "/" + Service + "/Members"
	// TopMethod takes a [TopRequest], and returns a [Top].
	TopMethod = "/" + Service + "/Top"
	// UsageMethod takes a [UsageRequest], and returns a [Usage]. Earlier messages report the progress.
	UsageMethod = "/" + Service + "/Usage"
)

// A call may carry a user's name and password in these metadata fields instead of a token, because a login needs a quorum.
const (
	UserField     = "holdfast-user-bin"
	PasswordField = "holdfast-password-bin"
)

// RowsMax limits each list of a response.
const RowsMax = 1000

// Member is a member of the responding member's cluster.
type Member struct {
	ID         uint64   `json:"id,string"`
	Name       string   `json:"name"`
	ClientURLs []string `json:"client_urls"`
	PeerURLs   []string `json:"peer_urls,omitempty"`
	Self       bool     `json:"self"`
}

// KeyBytesMax is the length at which a reported key is truncated.
const KeyBytesMax = 512

// Key is a key or a prefix, with the fields that the other commands use in JSON.
type Key struct {
	Text      string `json:"key"`
	Binary    []byte `json:"key_base64,omitempty"` // set if the key isn't UTF-8
	Truncated bool   `json:"key_truncated,omitempty"`
}

// KeyOf copies a key.
func KeyOf(key []byte) Key {
	k := Key{Text: string(key[:min(len(key), KeyBytesMax)]), Truncated: len(key) > KeyBytesMax}
	if !utf8.ValidString(k.Text) {
		k.Binary = []byte(k.Text)
	}
	return k
}

// Raw returns the key's bytes.
func (k Key) Raw() string {
	if k.Binary != nil {
		return string(k.Binary)
	}
	return k.Text
}

// Ranking keeps the Limit rows with the highest scores. Among equal scores, the earlier rows stay.
type Ranking[Row any] struct {
	Limit  int
	Rows   []Row // highest score first
	scores []int64
}

// Offer adds the result of row if score is high enough.
func (r *Ranking[Row]) Offer(score int64, row func() Row) {
	if len(r.Rows) == r.Limit && score <= r.scores[r.Limit-1] {
		return
	}
	at := sort.Search(len(r.scores), func(i int) bool { return r.scores[i] < score })
	kept := min(len(r.Rows), r.Limit-1)
	r.Rows, r.scores = slices.Insert(r.Rows[:kept], at, row()), slices.Insert(r.scores[:kept], at, score)
}
