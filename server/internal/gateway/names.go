package gateway

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file checks the names in a JSON request. etcd drops unknown names, but the rest is then another request: a
// transaction with "conditions" for "compare" is unconditional, and a dropped enum name selects the value 0, so that
// "not_equal" would mean EQUAL. protojson's strict mode alone would refuse real clients, which send empty unknown fields,
// a placeholder, and enum names in lower case.

const (
	// nameBytesMax limits a name from a request in an error.
	nameBytesMax = 64
	// phpPlaceholder is a field without meaning. etcd-php and its forks send it because PHP encodes an empty request as [].
	phpPlaceholder = "php-etcd-client"
)

var (
	strictJSON  = protojson.UnmarshalOptions{RecursionLimit: nestingMax}
	lenientJSON = protojson.UnmarshalOptions{RecursionLimit: nestingMax, DiscardUnknown: true}
)

// unmarshal decodes a request. It accepts enum names in any letter case. It returns a nameError for an unknown enum
// name, and for an unknown field that has a value.
func unmarshal(text []byte, m proto.Message) error {
	if strictJSON.Unmarshal(text, m) == nil {
		return nil
	}
	if err := lenientJSON.Unmarshal(text, m); err != nil {
		return err
	}
	c := nameChecker{text: text, tokens: json.NewDecoder(bytes.NewReader(text))}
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
		if token == '{' {
			err = c.object(message)
		}
		for err == nil && c.tokens.More() { // the elements of a list
			err = c.value(message, enum)
		}
		if err == nil {
			_, err = c.tokens.Token() // the closing delimiter
		}
	}
	return err
}

// object reads the fields of an object.
func (c *nameChecker) object(message protoreflect.MessageDescriptor) error {
	for c.tokens.More() {
		token, err := c.tokens.Token()
		if err != nil {
			return err
		}
		if err := c.field(message, token.(string)); err != nil {
			return err
		}
	}
	return nil
}

// field reads the value of the field whose name has just been read.
func (c *nameChecker) field(message protoreflect.MessageDescriptor, name string) error {
	fields := message.Fields()
	field := cmp.Or(fields.ByJSONName(name), fields.ByTextName(name))
	switch {
	case field == nil:
	case field.Enum() != nil:
		return c.value(nil, field)
	case field.Message() != nil:
		return c.value(field.Message(), nil)
	}
	var value json.RawMessage
	if err := c.tokens.Decode(&value); err != nil || field != nil || isEmpty(value) || name == phpPlaceholder {
		return err
	}
	action := "remove the field"
	if fields.Len() > 0 {
		action += ", or use one of " + namesOf(fields)
	}
	return nameError(fmt.Sprintf("%s has no field %q, and the request was not applied: %s", message.Name(), shortened(name), action))
}

// isEmpty reports whether a JSON value is null, "", [] or {}. 0 and false are values: "prev_exist": false states a condition.
func isEmpty(value []byte) bool {
	return string(value) == "null" || string(value) == `""` ||
		(value[0] == '[' || value[0] == '{') && len(bytes.TrimSpace(value[1:])) == 1
}

// enumName replaces the string that has just been read by its value's number. Only separators lie between the offset
// start and the string. An empty string stays, and lenientJSON drops it.
func (c *nameChecker) enumName(field protoreflect.FieldDescriptor, name string, start int) error {
	if name == "" {
		return nil
	}
	number, known := enumNumber(field.Enum(), name)
	if !known {
		return nameError(fmt.Sprintf("the field %s has the unknown value %q: use one of %s", field.Name(), shortened(name), namesOf(field.Enum().Values())))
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

// namesOf lists the names of a message's fields, or of an enum's values.
func namesOf[D protoreflect.Descriptor](list interface {
	Len() int
	Get(int) D
}) string {
	names := make([]string, list.Len())
	for i := range names {
		names[i] = string(list.Get(i).Name())
	}
	return strings.Join(names, ", ")
}

// nameError means that a request has an unknown field or an unknown enum name.
type nameError string

func (e nameError) Error() string { return string(e) }
