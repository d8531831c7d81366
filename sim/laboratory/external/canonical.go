package external

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
)

// canonical sorts the fields of all objects, because many JSON libraries write them in the order of a hash table. It also
// returns the field "type", or "". The text must be valid JSON, or empty.
//
// The result is that of decoding into maps and encoding again. Those maps would be most of the cost of a leader that
// repeats thousands of entries in each message.
func canonical(text []byte) (sorted, kind string, err error) {
	if len(text) == 0 {
		return "", "", errors.New("the value is missing")
	}
	s := sorter{in: text, out: make([]byte, 0, len(text))}
	s.value()
	return string(s.out), s.kind, nil
}

// sorter moves valid JSON from in to out.
type sorter struct {
	in, out, spare []byte
	fields         []field // of all unfinished objects
	kind           string
}

// field is a name, and the place in out of that name with its value and a comma.
type field struct {
	name     []byte
	from, to int
}

// next skips spaces and separators, and returns the following byte.
func (s *sorter) next() byte {
	for s.in[0] <= ' ' || s.in[0] == ',' || s.in[0] == ':' {
		s.in = s.in[1:]
	}
	return s.in[0]
}

func (s *sorter) move(n int) { s.in, s.out = s.in[n:], append(s.out, s.in[:n]...) }

// value moves a value, and returns its content if the value is a string.
func (s *sorter) value() []byte {
	switch s.next() {
	case '"':
		return s.text()
	case '{':
		s.object()
	case '[':
		for s.move(1); s.next() != ']'; s.out = append(s.out, ',') {
			s.value()
		}
	default:
		n := 0
		for n < len(s.in) && s.in[n] > ' ' && s.in[n] != ',' && s.in[n] != ']' && s.in[n] != '}' {
			n++
		}
		s.move(n)
		return nil
	}
	s.out = bytes.TrimSuffix(s.out, []byte(","))
	s.move(1)
	return nil
}

func (s *sorter) text() []byte {
	in, end, plain := s.in, 1, true
	for ; in[end] != '"'; end++ {
		if in[end] == '\\' {
			end, plain = end+1, false
		} else if in[end] > '~' {
			plain = false
		}
	}
	if plain {
		s.move(end + 1)
		return in[1:end]
	}
	var decoded string
	_ = json.Unmarshal(in[:end+1], &decoded) // the text is valid
	s.in, s.out = in[end+1:], append(s.out, encode(decoded)...)
	return []byte(decoded)
}

// object moves an object up to its closing brace. Of the fields with one name, the last field remains.
func (s *sorter) object() {
	s.move(1)
	begin, outer := len(s.out), len(s.fields)
	for s.next() != '}' {
		from := len(s.out)
		name := s.text()
		s.out = append(s.out, ':')
		content := s.value()
		if begin == 1 && string(name) == "type" {
			s.kind = string(content)
		}
		s.out = append(s.out, ',')
		s.fields = append(s.fields, field{name, from, len(s.out)})
	}
	own := s.fields[outer:]
	slices.SortStableFunc(own, func(a, b field) int { return bytes.Compare(a.name, b.name) })
	s.spare, s.out, s.fields = append(s.spare[:0], s.out[begin:]...), s.out[:begin], s.fields[:outer]
	for i, f := range own {
		if i+1 == len(own) || !bytes.Equal(f.name, own[i+1].name) {
			s.out = append(s.out, s.spare[f.from-begin:f.to-begin]...)
		}
	}
}
