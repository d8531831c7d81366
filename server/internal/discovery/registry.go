package discovery

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Errors that abort a join. The messages are etcd's.
var (
	// ErrNoSize means that the operator has not stored the cluster's size.
	ErrNoSize = errors.New("discovery: size key not found")
	// ErrBadSize means that the stored size is not a positive number.
	ErrBadSize = errors.New("discovery: size key is bad")
	// ErrFull means that enough other members have already registered. Either the token was used for another cluster,
	// or the size is too small.
	ErrFull = errors.New("discovery: cluster is full")
	// ErrSameName means that two members have the same name, so that --initial-cluster would treat them as one member.
	ErrSameName = errors.New("discovery: two members have the same name")
)

func prefix(token string) string          { return "/_etcd/registry/" + token }
func sizeKey(token string) string         { return prefix(token) + "/_config/size" }
func membersPrefix(token string) string   { return prefix(token) + "/members/" }
func memberKey(token, name string) string { return membersPrefix(token) + name }

// Self is the member that joins.
type Self struct {
	ID   uint64
	Name string
	// URLs are its peer URLs.
	URLs []string
}

func (s *Self) id() string { return strconv.FormatUint(s.ID, 16) }

// info returns the value of the member's key.
func (s *Self) info() string {
	parts := make([]string, len(s.URLs))
	for i, u := range slices.Sorted(slices.Values(s.URLs)) {
		parts[i] = s.Name + "=" + u
	}
	return strings.Join(parts, ",")
}

// entry is a member's registration: its ID from the key, and its NAME=URL pairs from the value.
type entry struct {
	id, info string
}

// name returns the member name that all of the entry's pairs share, or "" if the entry is invalid.
func (e *entry) name() string {
	first := ""
	for part := range strings.SplitSeq(e.info, ",") {
		name, url, ok := strings.Cut(part, "=")
		if !ok || name == "" || url == "" || first != "" && name != first {
			return ""
		}
		first = name
	}
	return first
}

// registry is the state of the discovery service for one token.
type registry struct {
	size    int
	entries []entry // valid entries in creation order; may be more than size
	invalid []entry
	// revision is the service's revision.
	revision int64
}

// parseRegistry builds a registry from the responses for the size key and the member keys. The member keys must be
// sorted by creation revision.
func parseRegistry(token string, size, members *clientv3.GetResponse) (*registry, error) {
	if len(size.Kvs) == 0 {
		return nil, ErrNoSize
	}
	n, err := strconv.Atoi(string(size.Kvs[0].Value))
	if err != nil || n <= 0 {
		return nil, fmt.Errorf("%w: %q", ErrBadSize, size.Kvs[0].Value)
	}
	r := &registry{size: n, revision: members.Header.Revision}
	for _, kv := range members.Kvs {
		e := entry{strings.TrimPrefix(string(kv.Key), membersPrefix(token)), string(kv.Value)}
		if e.name() == "" || strings.Contains(e.id, "/") {
			r.invalid = append(r.invalid, e)
			continue
		}
		r.entries = append(r.entries, e)
	}
	return r, nil
}

// members returns the entries that form the cluster: the first size entries.
func (r *registry) members() []entry { return r.entries[:min(r.size, len(r.entries))] }

func (r *registry) complete() bool { return len(r.entries) >= r.size }

// entryOf returns a member's entry if it belongs to the cluster, else nil.
func (r *registry) entryOf(id string) *entry {
	for i, e := range r.members() {
		if e.id == id {
			return &r.entries[i]
		}
	}
	return nil
}

// cluster returns the value for --initial-cluster.
func (r *registry) cluster() (string, error) {
	byName, parts := map[string]string{}, []string{}
	for _, e := range r.members() {
		if other, taken := byName[e.name()]; taken {
			return "", fmt.Errorf("%w: %s and %s are both named %q", ErrSameName, other, e.id, e.name())
		}
		byName[e.name()] = e.id
		parts = append(parts, e.info)
	}
	return strings.Join(parts, ","), nil
}
