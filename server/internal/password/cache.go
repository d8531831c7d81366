package password

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"sync"

	"github.com/holdfast-db/holdfast/member/auth"
)

// cachedPasswordsMax is the number of users whose password is cached.
const cachedPasswordsMax = 16384

// cache remembers the password that bcrypt last verified for each user, so that all clients of a user cost
// one comparison. An entry is an HMAC, under a random key that is never stored, of the password and its salted bcrypt
// hash. The entry therefore matches nothing once the hash has changed.
type cache struct {
	key []byte

	mu     sync.Mutex
	byUser map[string]cachedPassword
	pruned uint64 // auth revision of the last prune
}

type cachedPassword struct {
	since uint64 // auth.User.Since
	mac   []byte
}

func newCache() *cache {
	return &cache{key: []byte(rand.Text()), byUser: map[string]cachedPassword{}}
}

func (c *cache) mac(u *auth.User, password string) []byte {
	h := hmac.New(sha256.New, c.key)
	h.Write(u.Hash)
	h.Write([]byte(password))
	return h.Sum(nil)
}

func (c *cache) has(u *auth.User, password string) bool {
	c.mu.Lock()
	entry := c.byUser[u.Name]
	c.mu.Unlock()
	return hmac.Equal(entry.mac, c.mac(u, password)) && entry.since == u.Since
}

// add records a verified password. A full cache evicts an arbitrary entry.
func (c *cache) add(u *auth.User, password string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name := range c.byUser {
		if len(c.byUser) < cachedPasswordsMax {
			break
		}
		delete(c.byUser, name)
	}
	c.byUser[u.Name] = cachedPassword{u.Since, c.mac(u, password)}
}

// prune removes the entries of deleted users and replaced passwords, once per auth revision.
func (c *cache) prune(users *auth.View) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if users.Revision() <= c.pruned {
		return
	}
	c.pruned = users.Revision()
	maps.DeleteFunc(c.byUser, func(name string, entry cachedPassword) bool {
		u := users.User(name)
		return u == nil || u.Since != entry.since
	})
}
