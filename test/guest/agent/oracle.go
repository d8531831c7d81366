//go:build linux

package agent

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// Keys with largePrefix are overwritten. Every other key is written once.
const (
	largePrefix = "large/"
	largeBytes  = 128 << 10
	smallBytes  = 200
)

var noise = sync.OnceValue(func() []byte {
	b := make([]byte, 4*mib+largeBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // never fails
	return b
})

// value returns the incompressible value of a key in the put with a number.
func value(key string, number int64) []byte {
	size := smallBytes
	if strings.HasPrefix(key, largePrefix) {
		size = largeBytes
	}
	v := bytes.Clone(noise()[number*1_000_003%(4*mib):][:size])
	copy(v, fmt.Sprintf("%d %s ", number, key))
	return v
}

// ack is an acknowledged put.
type ack struct {
	Key              string
	Number, Revision int64
}

const ackPrefix = "ack:"

func (a ack) mark() string { return fmt.Sprintf("%s%d:%d:%s", ackPrefix, a.Number, a.Revision, a.Key) }

// parseAck parses a mark without ackPrefix.
func parseAck(text string) (a ack, err error) {
	_, err = fmt.Sscanf(text, "%d:%d:%s", &a.Number, &a.Revision, &a.Key)
	return a, err
}

// lostError reports acknowledged puts that a store lacks.
type lostError struct {
	lost, of int
	first    ack
}

func (e lostError) Error() string {
	return fmt.Sprintf("lost %d of %d acknowledged writes, first %s at revision %d", e.lost, e.of, e.first.Key, e.first.Revision)
}

// compare returns an error unless a store has each acknowledged put or a later put of the same key, and only values that
// were sent. An unacknowledged put may be present or absent.
func compare(acks []ack, stored []*mvccpb.KeyValue) error {
	kept := map[string]ack{}
	for _, kv := range stored {
		key := string(kv.Key)
		digits, _, _ := bytes.Cut(kv.Value, []byte(" "))
		number, err := strconv.ParseUint(string(digits), 10, 32)
		if err != nil || !bytes.Equal(kv.Value, value(key, int64(number))) {
			return fmt.Errorf("%s has a value that was never sent", key)
		}
		kept[key] = ack{key, int64(number), kv.ModRevision}
	}
	e := lostError{of: len(acks)}
	for _, a := range acks {
		// A key's puts are sent in order, but a put that has timed out may be applied late, so only revisions are ordered.
		if k := kept[a.Key]; k == a || k.Revision > a.Revision && k.Number != a.Number {
			continue
		}
		if e.lost == 0 {
			e.first = a
		}
		e.lost++
	}
	if e.lost > 0 {
		return e
	}
	return nil
}
