package archiveflag

import (
	"encoding/json"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
)

// UserText returns a user's name for a table. No user is shown as a dash, so a user of that name is quoted.
func UserText(name string) string {
	switch name {
	case "":
		return "-"
	case "-":
		return `"-"`
	}
	return changeset.Text(name)
}

// UserJSON returns the value of the field "user", with unprintable characters escaped. If the name is not text, that
// value is approximate, and exact is the value of the field "user_base64".
func UserJSON(name string) (text json.RawMessage, exact []byte) {
	if !changeset.IsText(name) {
		exact = []byte(name)
	}
	_, value := fileformat.JSONField("user", strings.ReplaceAll(strings.ToValidUTF8(name, "\ufffd"), "\x00", "\ufffd"))
	return json.RawMessage(value), exact
}
