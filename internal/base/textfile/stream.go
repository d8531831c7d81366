package textfile

import (
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader is for input that can't be read to its end first. The reader drops a byte-order mark, and decodes UTF-16
// after such a mark. All other bytes pass unchanged, including line ends.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, &stream{Transformer: unicode.BOMOverride(transform.Nop)})
}

// stream corrects two habits of the library: it waits for three bytes, which would delay the response to a first line
// that is empty, and it replaces invalid UTF-16 silently.
type stream struct {
	transform.Transformer
	started, utf16 bool
}

func (s *stream) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if !s.started && len(src) > 0 {
		s.started = true
		s.utf16 = src[0] >= 0xfe
		atEOF = atEOF || src[0] < utf8.RuneSelf // no byte-order mark begins with ASCII
	}
	nDst, nSrc, err = s.Transformer.Transform(dst, src, atEOF)
	if i := bytes.Index(dst[:nDst], []byte("\ufffd")); s.utf16 && i >= 0 {
		return i, nSrc, errors.New(invalidUTF16)
	}
	return nDst, nSrc, err
}
