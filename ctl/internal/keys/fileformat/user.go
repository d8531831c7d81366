package fileformat

import (
	"encoding/json"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// UserJSON returns the value of the field "user", with unprintable characters escaped. If the name is not text, that
// value is approximate, and exact is the value of the field "user_base64".
func UserJSON(name string) (text json.RawMessage, exact []byte) {
	if !changeset.IsText(name) {
		exact = []byte(name)
	}
	_, value := JSONField("user", strings.ReplaceAll(strings.ToValidUTF8(name, "\ufffd"), "\x00", "\ufffd"))
	return json.RawMessage(value), exact
}
