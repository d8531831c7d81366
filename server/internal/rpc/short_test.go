package rpc

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

func frameReader(sent []byte) *conn {
	c := &conn{server: New(testOptions()), in: bufio.NewReader(bytes.NewReader(sent))}
	c.frames = http2.NewFramer(nil, c.in)
	c.frames.ReadMetaHeaders = hpack.NewDecoder(headerTableBytes, nil)
	c.frames.MaxHeaderListSize = 300
	return c
}

// verdict describes how the server treats a header. fatal reports a connection error.
func verdict(frame http2.Frame, err error) (text string, fatal bool) {
	if err != nil && !errors.As(err, new(http2.StreamError)) {
		return err.Error(), true
	}
	// A header that is both too large and malformed may be refused for either reason.
	if f, _ := frame.(*http2.MetaHeadersFrame); err == nil && !f.Truncated {
		if h, err := readHeader(f); err == nil {
			return fmt.Sprint(h), false
		}
	}
	return "refused", false
}

// The framer is the oracle for any sequence of blocks. Each block of the input follows its length.
func FuzzShortHeader(f *testing.F) {
	random := rand.New(rand.NewPCG(1, 2))
	names := []string{"a", "b", "grpc-timeout", "trailer", "A", "a b", "", ":authority", ":path", ":status", ":x"}
	values := []string{"", "1", "2", "a\n", "a,b,c,d,e,f,g,h,i,j", strings.Repeat("a", 110)}
	for range 50 {
		var input []byte
		var block bytes.Buffer
		coder := hpack.NewEncoder(&block)
		for range 200 {
			block.Reset()
			block.WriteString("\x83\x86\x84") // POST, http and /
			for range random.IntN(4) {
				coder.WriteField(hpack.HeaderField{Name: names[random.IntN(len(names))], Value: values[random.IntN(len(values))]})
			}
			input = append(append(input, byte(block.Len())), block.Bytes()...)
		}
		f.Add(input)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		var sent bytes.Buffer
		framer := http2.NewFramer(&sent, nil)
		for len(input) > 0 {
			end := min(1+int(input[0]), len(input))
			framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, EndHeaders: true, BlockFragment: input[1:end]})
			input = input[end:]
		}
		ours, library := frameReader(sent.Bytes()), frameReader(sent.Bytes())
		for i := 0; ; i++ {
			got, _ := verdict(ours.readFrame())
			want, fatal := verdict(library.frames.ReadFrame())
			if got != want {
				t.Fatalf("header %d: %s, want %s", i, got, want)
			}
			if fatal {
				return
			}
		}
	})
}

// A repeated header block is decoded correctly, even if the HPACK table has changed in between.
func TestRepeatedHeaders(t *testing.T) {
	var sent, block bytes.Buffer
	framer, coder := http2.NewFramer(&sent, nil), hpack.NewEncoder(&block)
	coder.SetMaxDynamicTableSize(300) // about six fields
	want := [][]hpack.HeaderField{}
	for i := range 5000 {
		fields := []hpack.HeaderField{{Name: ":method", Value: "POST"}, {Name: ":path", Value: "/" + strconv.Itoa(rand.IntN(2))}}
		if rand.IntN(4) == 0 {
			fields = append(fields, hpack.HeaderField{Name: "x", Value: strconv.Itoa(rand.IntN(5)), Sensitive: rand.IntN(9) == 0})
		}
		block.Reset()
		for _, f := range fields {
			if err := coder.WriteField(f); err != nil {
				t.Fatal(err)
			}
		}
		param := http2.HeadersFrameParam{StreamID: uint32(2*i + 1), EndStream: i%2 == 0, EndHeaders: true, BlockFragment: block.Bytes()}
		if i%7 == 0 {
			param.PadLength = 3
		}
		if err := framer.WriteHeaders(param); err != nil {
			t.Fatal(err)
		}
		want = append(want, fields)
	}
	c := frameReader(sent.Bytes())
	known := 0
	for i, fields := range want {
		before := slices.Clone(c.short.block)
		frame, err := c.readFrame()
		if err != nil {
			t.Fatal(err)
		}
		f := frame.(*http2.MetaHeadersFrame)
		if !slices.Equal(f.Fields, fields) || f.StreamID != uint32(2*i+1) || f.StreamEnded() != (i%2 == 0) {
			t.Fatalf("frame %d is %v with %v, want %v", i, f, f.Fields, fields)
		}
		if len(before) > 0 && bytes.Equal(before, c.short.block) {
			known++
		}
	}
	if known < len(want)/10 {
		t.Errorf("%d of %d headers were known", known, len(want))
	}
}

// A header block that is cut off by a disconnection is not a request, even if the received bytes equal the previous
// block.
func TestCutHeader(t *testing.T) {
	var sent bytes.Buffer
	framer := http2.NewFramer(&sent, nil)
	block := []byte{0x83, 0x86, 0x84, 0x84} // POST, http, / and /
	for i, size := range []int{3, 4} {
		param := http2.HeadersFrameParam{StreamID: uint32(2*i + 1), EndStream: true, EndHeaders: true, BlockFragment: block[:size]}
		if err := framer.WriteHeaders(param); err != nil {
			t.Fatal(err)
		}
	}
	sent.Truncate(sent.Len() - 1)
	c := frameReader(sent.Bytes())
	if _, err := c.readFrame(); err != nil {
		t.Fatal(err)
	}
	if frame, err := c.readFrame(); err == nil {
		t.Errorf("a part of a header is taken for %v", frame)
	}
}
