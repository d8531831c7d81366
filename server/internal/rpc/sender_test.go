package rpc

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// Cached header encodings decode correctly, whatever headers are sent between them.
func TestKnownHeadersAreDecoded(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	c := &conn{}
	c.sender.init()
	decoder := hpack.NewDecoder(headerTableBytes, nil)
	kept := 0
	for i := range 20_000 {
		fields := plainHeader
		switch random.IntN(40) {
		case 0: // evicts other fields from the table
			fields = []hpack.HeaderField{{Name: "grpc-status", Value: strconv.Itoa(i)}, {Name: "grpc-message", Value: strconv.Itoa(i * i)}}
		case 1:
			fields = []hpack.HeaderField{{Name: ":status", Value: "200"}}
		case 2:
			if err := c.adopt(http2.Setting{ID: http2.SettingHeaderTableSize, Val: uint32(random.IntN(headerTableBytes))}); err != nil {
				t.Fatal(err)
			}
		case 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20:
			fields = succeeded
		}
		if slices.ContainsFunc(c.known[:], func(n numbered) bool { return n.first == &fields[0] }) {
			kept++
		}
		got, err := decoder.DecodeFull(c.compress(fields))
		if err != nil || !slices.Equal(got, fields) {
			t.Fatalf("header %d: %v, %v; want %v", i, got, err, fields)
		}
	}
	if kept < 10_000 {
		t.Errorf("only %d of 20,000 were kept", kept)
	}
}
