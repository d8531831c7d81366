package gateway

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
)

// This file checks the names in a JSON request. protojson either refuses all unknown names or drops them all. Clients
// send unknown fields, which must stay accepted. But a dropped enum name selects the value 0, so that "not_equal" would
// mean EQUAL. And a write without its misspelled field is another write: with "compares", a transaction is unconditional.

const (
	// nameBytesMax limits a name from a request in an error or a report.
	nameBytesMax = 64
	// unknownFieldsMax limits the reports of one request.
	unknownFieldsMax = 8
	// misspellingEdits is the largest edit distance at which an unknown field counts as a misspelled one.
	misspellingEdits = 2
)

// reads are the requests that have fields, and change nothing. A misspelled field in a read is only reported.
var reads = []protoreflect.Name{"RangeRequest", "WatchRequest", "LeaseTimeToLiveRequest", "MemberListRequest", "HashKVRequest",
	"LeaderRequest", "AuthenticateRequest", "AuthUserGetRequest", "AuthRoleGetRequest"}

var (
	strictJSON  = protojson.UnmarshalOptions{RecursionLimit: nestingMax}
	lenientJSON = protojson.UnmarshalOptions{RecursionLimit: nestingMax, DiscardUnknown: true}
)

// unmarshal decodes a request. It accepts enum names in any letter case, and returns an *enumError for an unknown name.
// It refuses a write with a misspelled field. It ignores other unknown fields, and passes them to report, which may be nil.
func unmarshal(text []byte, m proto.Message, report func(message, field string)) error {
	if strictJSON.Unmarshal(text, m) == nil {
		return nil
	}
	if err := lenientJSON.Unmarshal(text, m); err != nil {
		return err
	}
	message := m.ProtoReflect().Descriptor()
	c := nameChecker{text: text, tokens: json.NewDecoder(bytes.NewReader(text)), write: !slices.Contains(reads, message.Name()), report: report}
	c.tokens.UseNumber()
	if err := c.value(message, nil); err != nil {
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
	write     bool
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
	var present []protoreflect.FieldDescriptor
	var unknown []string
	for c.tokens.More() {
		token, err := c.tokens.Token()
		if err != nil {
			return err
		}
		name := token.(string)
		field := cmp.Or(message.Fields().ByJSONName(name), message.Fields().ByTextName(name))
		if field == nil {
			unknown = append(unknown, name)
		} else {
			present = append(present, field)
		}
		if err := c.fieldValue(field); err != nil {
			return err
		}
	}
	for _, name := range unknown {
		if meant := misspelled(name, message, present); meant != nil && c.write {
			return fmt.Errorf("%s has no field %q, and the request was not applied: write %q, or remove the field", message.Name(), name, meant.Name())
		}
		c.unknownField(message, name)
	}
	return nil
}

// fieldValue reads the value of a field, which is nil if it is unknown.
func (c *nameChecker) fieldValue(field protoreflect.FieldDescriptor) error {
	switch {
	case field == nil:
	case field.Enum() != nil:
		return c.value(nil, field)
	case field.Message() != nil:
		return c.value(field.Message(), nil)
	}
	return c.tokens.Decode(new(json.RawMessage))
}

// misspelled returns the absent field of a message that an unknown name resembles most, or nil.
func misspelled(name string, message protoreflect.MessageDescriptor, present []protoreflect.FieldDescriptor) (meant protoreflect.FieldDescriptor) {
	name = strings.ToLower(name)
	nearest := misspellingEdits + 1
	for i := range message.Fields().Len() {
		field := message.Fields().Get(i)
		for _, spelling := range []string{field.TextName(), field.JSONName()} {
			if len(name) > len(spelling)+misspellingEdits || slices.Contains(present, field) {
				continue
			}
			if edits := suggest.EditDistance(name, strings.ToLower(spelling)); edits < nearest {
				meant, nearest = field, edits
			}
		}
	}
	return meant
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
