package changeset

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Scope is one key, all keys with a prefix, or the keys that match a pattern. The empty prefix covers every key.
type Scope struct {
	Key    string
	Prefix bool
	// Pattern is set by ParsePattern. Key is then the text before the first wildcard.
	Pattern string
	matcher *regexp.Regexp
}

var (
	patternToken = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?s)\\[*\\]|\*\*/|\*\*?|.`) })
	wildcards    = map[string]string{"*": `[^/]*`, "**": `.*`, "**/": `.*/`}
)

// ParsePattern returns the scope of a pattern for whole keys. * matches any text without a slash, ** matches any text,
// and /**/ also matches one slash. A final slash includes every key below. \* and \\ match a star and a backslash.
func ParsePattern(pattern string) (s Scope, err error) {
	if pattern == "" || !utf8.ValidString(pattern) {
		return s, errors.New("the pattern is empty or not UTF-8: pass a pattern such as '/app/*/db/'")
	}
	var lead, expression strings.Builder
	previous := "/"
	for _, token := range patternToken().FindAllString(pattern, -1) {
		part, wild := wildcards[token]
		if !wild {
			if token[0] == '\\' {
				token = token[len(token)-1:]
			}
			part = regexp.QuoteMeta(token)
		} else if token == "**/" && strings.HasSuffix(previous, "/") {
			part = "(?:" + part + ")?"
		}
		if s.Prefix = s.Prefix || wild; !s.Prefix {
			lead.WriteString(token)
		}
		expression.WriteString(part)
		previous = token
	}
	if strings.HasSuffix(pattern, "/") {
		s.Prefix = true
	} else {
		expression.WriteString("$")
	}
	s.Key, s.Pattern = lead.String(), pattern
	s.matcher, err = regexp.Compile("(?s)^" + expression.String())
	return s, err
}

// Bounds returns the key and range end of a request that covers the scope.
func (s Scope) Bounds() (key, end string) {
	if !s.Prefix {
		return s.Key, ""
	}
	return cmp.Or(s.Key, "\x00"), clientv3.GetPrefixRangeEnd(s.Key)
}

// Range is a key and a range end, as in a request. An empty End selects only Key.
type Range struct{ Key, End string }

// String names the range for a message.
func (r Range) String() string {
	switch r.End {
	case "":
		return Text(r.Key)
	case "\x00":
		return "all keys from " + Text(r.Key)
	}
	return fmt.Sprintf("the range [%s, %s)", Text(r.Key), Text(r.End))
}

// Has reports whether a key is in the scope.
func (s Scope) Has(key string) bool {
	return (key == s.Key || s.Prefix && strings.HasPrefix(key, s.Key)) && (s.matcher == nil || s.matcher.MatchString(key))
}

// String names the scope for a message, as in "prefix /app/".
func (s Scope) String() string {
	switch {
	case s.Pattern != "":
		return "pattern " + Text(s.Pattern)
	case s.Prefix:
		return "prefix " + Text(s.Key)
	}
	return "name " + Text(s.Key)
}

// Selection is the union of one or more scopes, which may overlap.
type Selection []Scope

// Index finds the scopes of a key. The cost doesn't depend on the number of single keys in the selection.
type Index struct {
	names  map[string]bool
	others Selection // distinct prefixes and patterns
}

// Index returns the index of the selection.
func (s Selection) Index() Index {
	x := Index{names: map[string]bool{}}
	for _, scope := range s {
		if scope == (Scope{Key: scope.Key}) {
			x.names[scope.Key] = true
		} else if !slices.Contains(x.others, scope) {
			x.others = append(x.others, scope)
		}
	}
	return x
}

// Has reports whether a key is in any scope.
func (x Index) Has(key string) bool { return len(x.scopesOf(key)) > 0 }

func (x Index) scopesOf(key string) (scopes []Scope) {
	if x.names[key] {
		scopes = append(scopes, Scope{Key: key})
	}
	for _, scope := range x.others {
		if scope.Has(key) {
			scopes = append(scopes, scope)
		}
	}
	return scopes
}

// Ranges returns disjoint keys and prefixes, in key order, that cover the selection.
func (s Selection) Ranges() (ranges []Scope) {
	for _, scope := range slices.SortedFunc(slices.Values(s), func(a, b Scope) int { return strings.Compare(a.Key, b.Key) }) {
		if last := len(ranges) - 1; last >= 0 && ranges[last].Has(scope.Key) {
			ranges[last].Prefix = ranges[last].Prefix || scope.Prefix
		} else {
			ranges = append(ranges, Scope{Key: scope.Key, Prefix: scope.Prefix})
		}
	}
	return ranges
}

// Bounds returns disjoint ranges that cover the selection.
func (s Selection) Bounds() (bounds []Range) {
	for _, scope := range s.Ranges() {
		key, end := scope.Bounds()
		bounds = append(bounds, Range{key, end})
	}
	return bounds
}

// Hull returns the smallest key or prefix that covers the selection.
func (s Selection) Hull() Scope {
	ranges := s.Ranges()
	hull, last := ranges[0], ranges[len(ranges)-1].Key
	for hull.Prefix = hull.Prefix || len(ranges) > 1; !strings.HasPrefix(last, hull.Key); {
		hull.Key = hull.Key[:len(hull.Key)-1]
	}
	return hull
}
