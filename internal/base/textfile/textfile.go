// Package textfile reads text files as common editors save them: UTF-8 or UTF-16, with or without a
// byte-order mark, and with LF, CRLF or CR line endings.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"unicode/utf16"
)

// Decode returns the text with Unix's line ends. Bytes that are no UTF-8 stay as they are.
func Decode(content []byte) (string, error) {
	text, err := decode(content)
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n"), err
}

// decode decodes UTF-16, which Windows' editors and PowerShell write, and drops the
// byte-order mark.
func decode(content []byte) (string, error) {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(content, []byte{0xff, 0xfe}), len(content) > 1 && content[0] != 0 && content[1] == 0:
		order = binary.LittleEndian
	case bytes.HasPrefix(content, []byte{0xfe, 0xff}), len(content) > 1 && content[0] == 0 && content[1] != 0:
		order = binary.BigEndian
	default:
		return strings.TrimPrefix(string(content), "\ufeff"), nil
	}
	if len(content)%2 != 0 {
		return "", errors.New("the file has a UTF-16 byte-order mark but an odd number of bytes: save it as UTF-8")
	}
	units := make([]uint16, len(content)/2)
	for i := range units {
		units[i] = order.Uint16(content[2*i:])
	}
	return strings.TrimPrefix(string(utf16.Decode(units)), "\ufeff"), nil
}
