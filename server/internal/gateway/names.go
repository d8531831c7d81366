package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file checks the names in a JSON request. protojson either refuses all unknown names or drops them all. Clients
// send unknown fields, which must stay accepted. But a dropped enum name selects the value 0, so that "not_equal" would
// mean EQUAL.

const (
	// nameBytesMax limits a name from a request in an error or a report.
	nameBytesMax = 64
	// unknownFieldsMax limits the reports of one request.
	unknownFieldsMax = 8
)

var (
	strictJSON  = protojson.UnmarshalOptions{RecursionLimit: nestingMax}
	lenientJSON = protojson.UnmarshalOptions{RecursionLimit: nestingMax, DiscardUnknown: true}
)

// unmarshal decodes a request. It accepts enum names in any letter case, and returns an *enumError for an unknown name.
// It ignores unknown fields, and passes them to report, which may be nil.
func unmarshal(text []byte, m proto.Message, report func(message, field string)) error {
	if strictJSON.Unmarshal(text, m) == nil {
		return nil
	}
	if err := lenientJSON.Unmarshal(text, m); err != nil {
		return err
	}
	c := nameChecker{text: text, tokens: json.NewDecoder(bytes.NewReader(text)), report: report}
	c.tokens.UseNumber()
	if err := c.value(m.ProtoReflect().Descriptor(), nil); err != nil {
		return err
	}
	if c.copied == 0 {
		return nil
	}
	return lenientJSON.Unmarshal(append(c.corrected, text[c.copied:]...), m)
}

// nameChecker reads a text that protojson has accepted, so the text has the structure of its message, and a limited
// depth. No request has a map field.
type nameChecker struct {
	text      []byte
	tokens    *json.Decoder
	corrected []byte // text[:copied], with numbers in place of the enum names
	copied    int
	report    func(message, field string)
	reports   int
}

// value reads the next value, which has the given message type or belongs to the given enum field. The value may be a
// list, or null.
func (c *nameChecker) value(message protoreflect.MessageDescriptor, enum protoreflect.FieldDescriptor) error {
	start := int(c.tokens.InputOffset())
	token, err := c.tokens.Token()
	if err != nil {
		return err
	}
	switch token := token.(type) {
	case string:
		return c.enumName(enum, token, start)
	case json.Delim:
		for err == nil && c.tokens.More() {
			if token == '[' {
				err = c.value(message, enum)
			} else {
				err = c.field(message)
			}
		}
		if err == nil {
			_, err = c.tokens.Token() // the closing delimiter
		}
	}
	return err
}

// field reads the next field of an object.
func (c *nameChecker) field(message protoreflect.MessageDescriptor) error {
	token, err := c.tokens.Token()
	if err != nil {
		return err
	}
	name := token.(string)
	field := message.Fields().ByJSONName(name)
	if field == nil {
		field = message.Fields().ByTextName(name)
	}
	switch {
	case field == nil:
		c.unknownField(message, name)
	case field.Enum() != nil:
		return c.value(nil, field)
	case field.Message() != nil:
		return c.value(field.Message(), nil)
	}
	return c.tokens.Decode(new(json.RawMessage))
}

func (c *nameChecker) unknownField(message protoreflect.MessageDescriptor, name string) {
	if c.report != nil && c.reports < unknownFieldsMax {
		c.reports++
		c.report(string(message.Name()), shortened(name))
	}
}

// enumName replaces the string that has just been read by its value's number. Only separators lie between the offset
// start and the string. An empty string stays, and lenientJSON drops it.
func (c *nameChecker) enumName(field protoreflect.FieldDescriptor, name string, start int) error {
	if name == "" {
		return nil
	}
	number, known := enumNumber(field.Enum(), name)
	if !known {
		return &enumError{field, shortened(name)}
	}
	start += bytes.IndexByte(c.text[start:], '"')
	c.corrected = append(c.corrected, c.text[c.copied:start]...)
	c.corrected = append(c.corrected, number...)
	c.copied = int(c.tokens.InputOffset())
	return nil
}

// enumNumber returns the decimal number of the value with the given name, in any letter case. The number itself counts as
// a name, because some clients quote all numbers.
func enumNumber(enum protoreflect.EnumDescriptor, name string) (number string, known bool) {
	for i := range enum.Values().Len() {
		value := enum.Values().Get(i)
		number = strconv.Itoa(int(value.Number()))
		if name == number || strings.EqualFold(name, string(value.Name())) {
			return number, true
		}
	}
	return "", false
}

func shortened(name string) string {
	if len(name) <= nameBytesMax {
		return name
	}
	return strings.ToValidUTF8(name[:nameBytesMax], "") + "…"
}

// enumError means that a request has a name that its field's enum lacks.
type enumError struct {
	field protoreflect.FieldDescriptor
	name  string
}

func (e *enumError) Error() string {
	values := e.field.Enum().Values()
	names := make([]string, values.Len())
	for i := range names {
		names[i] = string(values.Get(i).Name())
	}
	return fmt.Sprintf("the field %s has the unknown value %q: use one of %s", e.field.Name(), e.name, strings.Join(names, ", "))
}
