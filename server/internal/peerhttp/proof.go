package peerhttp

import (
	"io"
	"net/http"
	"slices"

	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// A closed peer port responds to a request for data with status 401 and a challenge. The client repeats the request on
// the same connection, with its proof.
const (
	challengeHeader = "X-Holdfast-Challenge"
	proofHeader     = "X-Holdfast-Proof"
	// keysHeader, in a response from membersPath, has the member's peering.Introduction.
	keysHeader = "X-Holdfast-Keys"
)

// needsProof reports whether a path discloses data. The hashes of successive revisions can disclose a short value.
func needsProof(path string) bool {
	return slices.Contains([]string{entriesPath, snapshotPath, hashKVPath, statesPath}, path)
}

// Guard keeps strangers from the paths that disclose data. The server's ConnContext must be WithConn.
func Guard(keys *tcp.Keys, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == membersPath {
			keys.Use(func(ring *peering.Keyring) { w.Header().Set(keysHeader, ring.Introduce()) })
		}
		if !needsProof(r.URL.Path) || !keys.Closed() || proven(keys, w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

// proven reports whether a request answers its connection's challenge. Otherwise it responds with a challenge or a refusal.
func proven(keys *tcp.Keys, w http.ResponseWriter, r *http.Request) bool {
	conn := connOf(r)
	challenge, answer := conn.challenge, r.Header.Get(proofHeader)
	conn.challenge = transport.Challenge{} // a challenge is valid once
	if answer == "" || challenge == (transport.Challenge{}) {
		keys.Use(func(ring *peering.Keyring) {
			conn.challenge = ring.Challenge()
			w.Header().Set(challengeHeader, ring.Demand(conn.challenge))
		})
		if challenge == (transport.Challenge{}) {
			w.Header().Del("Connection")
		}
		http.Error(w, "the peer port serves this path only to members that prove their key", http.StatusUnauthorized)
		return false
	}
	var err error
	keys.Use(func(ring *peering.Keyring) { err = ring.Check(challenge, answer) })
	if err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
	}
	return err == nil
}

// doProven sends a request, and answers the server's challenge if there is one.
func (c *Client) doProven(client *http.Client, r *http.Request, peerURL string) (*http.Response, error) {
	defer client.CloseIdleConnections() // also closes the last response's connection, once that is idle
	response, err := client.Do(r)
	if err != nil || response.StatusCode != http.StatusUnauthorized {
		return response, err
	}
	_, _ = io.CopyN(io.Discard, response.Body, reasonMax) // a complete read frees the connection for the next request
	response.Body.Close()
	var answer string
	c.Keys.Use(func(ring *peering.Keyring) {
		answer, err = ring.Authorize(response.Header.Get(challengeHeader), peerURL)
	})
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.Header.Set(proofHeader, answer)
	if r.Body, err = r.GetBody(); err != nil {
		return nil, err
	}
	return client.Do(r)
}
