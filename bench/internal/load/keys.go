package load

import (
	"bytes"
	"crypto/rand"
	"fmt"
	random "math/rand/v2"
	"strings"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// Keys describes the keys of a load: Count keys, from PREFIX/00000000 on.
type Keys struct {
	Prefix     string // with the slash at its end
	Count      int
	ValueBytes int
}

const keyDigits = 8

// KeysMax is the largest Count.
const KeysMax = 100_000_000

func (k Keys) key(number int) []byte { return fmt.Appendf(nil, "%s%0*d", k.Prefix, keyDigits, number) }

// end is the first key that can't begin with the prefix, as a range's end.
func (k Keys) end() []byte {
	end := []byte(k.Prefix)
	end[len(end)-1]++
	return end
}

const (
	kv = "/etcdserverpb.KV/"
)

// Put writes one of the keys.
func (k Keys) Put() Operation {
	return k.random(kv+"Put", &etcdserverpb.PutRequest{Key: k.sample(), Value: k.value()})
}

// Fill writes the keys one after the other, and begins again when all were written.
func (k Keys) Fill() Operation {
	t := k.template(kv+"Put", &etcdserverpb.PutRequest{Key: k.sample(), Value: k.value()})
	var next atomic.Int64
	return func(buf []byte) (string, []byte) { return t.make(buf, int((next.Add(1)-1)%int64(k.Count))) }
}

// Get reads one of the keys.
func (k Keys) Get(serializable bool) Operation {
	return k.random(kv+"Range", &etcdserverpb.RangeRequest{Key: k.sample(), Serializable: serializable})
}

// List returns an operation that reads up to limit keys, from a random key on.
func (k Keys) List(limit int64) Operation {
	return k.random(kv+"Range", &etcdserverpb.RangeRequest{Key: k.sample(), RangeEnd: k.end(), Limit: limit})
}

// All reads all keys at once.
func (k Keys) All() *etcdserverpb.RangeRequest {
	return &etcdserverpb.RangeRequest{Key: []byte(k.Prefix), RangeEnd: k.end()}
}

// Counting asks for the number of all keys.
func (k Keys) Counting() Operation {
	return k.random(kv+"Range", &etcdserverpb.RangeRequest{Key: []byte(k.Prefix), RangeEnd: k.end(), CountOnly: true})
}

// Txn compares a key's version, and writes the key in both branches.
func (k Keys) Txn() Operation {
	put := []*etcdserverpb.RequestOp{{Request: &etcdserverpb.RequestOp_RequestPut{
		RequestPut: &etcdserverpb.PutRequest{Key: k.sample(), Value: k.value()}}}}
	return k.random(kv+"Txn", &etcdserverpb.TxnRequest{
		Compare: []*etcdserverpb.Compare{{Result: etcdserverpb.Compare_GREATER, Target: etcdserverpb.Compare_VERSION, Key: k.sample(),
			TargetUnion: &etcdserverpb.Compare_Version{Version: 0}}},
		Success: put, Failure: put,
	})
}

// TxnGet reads one of the keys in a transaction.
func (k Keys) TxnGet() Operation {
	get := []*etcdserverpb.RequestOp{{Request: &etcdserverpb.RequestOp_RequestRange{RequestRange: &etcdserverpb.RangeRequest{Key: k.sample()}}}}
	return k.random(kv+"Txn", &etcdserverpb.TxnRequest{Success: get})
}

// Create writes keys one after the other, from a number on, each only if it isn't there.
func (k Keys) Create(first int) Operation {
	t := k.template(kv+"Txn", &etcdserverpb.TxnRequest{
		Compare: []*etcdserverpb.Compare{{Target: etcdserverpb.Compare_CREATE, Key: k.sample(), TargetUnion: &etcdserverpb.Compare_CreateRevision{}}},
		Success: []*etcdserverpb.RequestOp{{Request: &etcdserverpb.RequestOp_RequestPut{RequestPut: &etcdserverpb.PutRequest{Key: k.sample(), Value: k.value()}}}},
	})
	next := atomic.Int64{}
	next.Store(int64(first))
	return func(buf []byte) (string, []byte) { return t.make(buf, int(next.Add(1)-1)) }
}

// Mixed gives so many of a hundred requests to the first operation, and the others to the second.
func Mixed(percent int, first, second Operation) Operation {
	return func(buf []byte) (string, []byte) {
		if random.IntN(100) < percent {
			return first(buf)
		}
		return second(buf)
	}
}

// template is a request whose key and value change, and nothing else, so that it isn't encoded each time.
type template struct {
	method      string
	message     []byte
	numbers     []int // where the digits of keys begin
	values      []int
	valueBytes  int
	randomBytes []byte // values are parts of it, so that a server that compresses them gains nothing
}

// sample is the key that a template has in place of the real ones.
func (k Keys) sample() []byte { return []byte(k.Prefix + strings.Repeat("?", keyDigits)) }

func (k Keys) value() []byte { return bytes.Repeat([]byte{'?'}, k.ValueBytes) }

// randomMore is the number of random bytes beyond a value's length, and thus the number of distinct values.
const randomMore = 64 << 10

func (k Keys) template(method string, message proto.Message) *template {
	encoded, err := proto.Marshal(message)
	if err != nil {
		panic(err) // only text that isn't UTF-8 fails, and these requests have none
	}
	t := &template{method: method, message: encoded, valueBytes: k.ValueBytes, randomBytes: make([]byte, k.ValueBytes+randomMore)}
	rand.Read(t.randomBytes)
	for rest := 0; ; {
		at := bytes.Index(encoded[rest:], k.sample())
		if at < 0 {
			break
		}
		rest += at + len(k.Prefix)
		t.numbers = append(t.numbers, rest)
		rest += keyDigits
		if value := rest + valueHead(k.ValueBytes); bytes.HasPrefix(encoded[min(value, len(encoded)):], k.value()) && k.ValueBytes > 0 {
			t.values = append(t.values, value)
		}
	}
	return t
}

// valueHead are the bytes between a key and its value in a PutRequest: the field's tag and the length.
func valueHead(bytes int) int {
	n := 2
	for ; bytes >= 0x80; bytes >>= 7 {
		n++
	}
	return n
}

func (t *template) make(buf []byte, number int) (string, []byte) {
	from := len(buf)
	buf = append(buf, t.message...)
	message := buf[from:]
	for _, at := range t.numbers {
		for i, rest := at+keyDigits-1, number; i >= at; i, rest = i-1, rest/10 {
			message[i] = byte('0' + rest%10)
		}
	}
	for _, at := range t.values {
		copy(message[at:at+t.valueBytes], t.randomBytes[random.IntN(randomMore):])
	}
	return t.method, buf
}

func (k Keys) random(method string, message proto.Message) Operation {
	t := k.template(method, message)
	return func(buf []byte) (string, []byte) { return t.make(buf, random.IntN(k.Count)) }
}
