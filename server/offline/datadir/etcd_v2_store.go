package datadir

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The field numbers of a request of the v2 API. Times are Unix nanoseconds.
const (
	v2Method     = 2
	v2Path       = 3
	v2Value      = 4
	v2Dir        = 5
	v2PrevValue  = 6
	v2PrevIndex  = 7
	v2PrevExist  = 8
	v2Expiration = 9
	v2Recursive  = 12
	v2Time       = 15
	v2Refresh    = 17
)

// v2Methods are the methods that change the store. SYNC tells the time, so that keys expire.
var v2Methods = []string{"PUT", "POST", "DELETE", "SYNC"}

// v2KeysDir is the child of the root that holds the applications' keys. Its siblings hold etcd's members and users.
const v2KeysDir = "1"

// v2Store replays enough of etcd's v2 store to tell which keys exist. It doesn't track the store's indexes, so it
// assumes that a comparison of an index lets a PUT pass and a DELETE fail: no key goes unreported.
type v2Store struct {
	Root v2Node
	now  time.Time // of the last SYNC
	made int       // keys created by POST
	// fixedTTL makes the store refuse to change a directory's TTL, as etcd 3.5 does. etcd 3.4 makes that change.
	fixedTTL bool
}

// v2Node has the field names of etcd's JSON.
type v2Node struct {
	Value      string
	ExpireTime time.Time          // zero: never
	Children   map[string]*v2Node // nil for a key
}

// clone returns a deep copy, or nil for nil.
func (n *v2Node) clone() *v2Node {
	if n == nil {
		return nil
	}
	c := *n
	c.Children = maps.Clone(n.Children)
	for name, child := range c.Children {
		c.Children[name] = child.clone()
	}
	return &c
}

func (s *v2Store) exists(n *v2Node) bool {
	return n != nil && (n.ExpireTime.IsZero() || n.ExpireTime.After(s.now))
}

// find returns the key or directory with a path, or nil.
func (s *v2Store) find(name string) *v2Node {
	node := &s.Root
	for _, part := range v2Parts(name) {
		if node = node.Children[part]; !s.exists(node) {
			return nil
		}
	}
	return node
}

func v2Parts(name string) []string { return strings.Split(strings.Trim(name, "/"), "/") }

// create adds a key and its missing directories. Below another key, as in etcd, the new key doesn't become part of the
// store.
func (s *v2Store) create(name string) *v2Node {
	node := &s.Root
	for _, part := range v2Parts(name) {
		if node.Children == nil {
			return new(v2Node)
		}
		if !s.exists(node.Children[part]) {
			node.Children[part] = newV2Directory()
		}
		node = node.Children[part]
	}
	node.Children = nil
	return node
}

func newV2Directory() *v2Node { return &v2Node{Children: map[string]*v2Node{}} }

func (s *v2Store) apply(request []byte) {
	r, _ := parseFields(request)
	name := string(r[v2Path].bytes)
	switch string(r[v2Method].bytes) {
	case "SYNC":
		s.now = time.Unix(0, int64(r[v2Time].number))
	case "POST":
		s.made++ // etcd names the key after the store's index
		s.put(name+"/#"+strconv.Itoa(s.made), &r)
	case "PUT":
		s.put(name, &r)
	case "DELETE":
		s.delete(name, &r)
	}
}

func (s *v2Store) put(name string, r *fields) {
	node := s.find(name)
	if !node.permitsPut(r) {
		return
	}
	switch {
	case node == nil:
		node = s.create(name)
	case node.Children != nil && s.fixedTTL:
		return
	}
	if r[v2Dir].number != 0 && r[v2PrevExist].number == 0 {
		*node = *newV2Directory()
	}
	if r[v2Refresh].number == 0 {
		node.Value = string(r[v2Value].bytes)
	}
	node.ExpireTime = time.Time{}
	if at := int64(r[v2Expiration].number); at != 0 {
		node.ExpireTime = time.Unix(0, at)
	}
}

// permitsPut reports whether a PUT succeeds on a node, which is nil if the path doesn't exist.
func (n *v2Node) permitsPut(r *fields) bool {
	mustExist := r[v2PrevExist].number != 0
	switch {
	case n == nil:
		return !mustExist && r[v2Refresh].number == 0 && r[v2PrevIndex].number == 0 && len(r[v2PrevValue].bytes) == 0
	case n.Children != nil: // only the TTL of a directory can change
		return mustExist && len(r[v2Value].bytes) == 0
	default:
		return (mustExist || !r[v2PrevExist].present) && !n.differs(r)
	}
}

func (s *v2Store) delete(name string, r *fields) {
	node, parent := s.find(name), s.find(path.Dir(name))
	if node == nil || parent == nil || node.differs(r) || r[v2PrevIndex].number != 0 {
		return
	}
	if node.Children == nil || r[v2Recursive].number != 0 || r[v2Dir].number != 0 && s.isEmpty(node) {
		delete(parent.Children, path.Base(name))
	}
}

func (s *v2Store) isEmpty(dir *v2Node) bool {
	for _, child := range dir.Children {
		if s.exists(child) {
			return false
		}
	}
	return true
}

// differs reports whether a request demands another value than the node's.
func (n *v2Node) differs(r *fields) bool {
	want := r[v2PrevValue].bytes
	return len(want) > 0 && string(want) != n.Value
}

// keys returns the applications' keys, sorted.
func (s *v2Store) keys() (keys []string) {
	var visit func(name string, n *v2Node)
	visit = func(name string, n *v2Node) {
		if !s.exists(n) {
			return
		}
		if n.Children == nil {
			keys = append(keys, name)
		}
		for child, below := range n.Children {
			visit(name+"/"+child, below)
		}
	}
	visit("", s.Root.Children[v2KeysDir])
	slices.Sort(keys)
	return keys
}
