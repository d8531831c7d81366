package fileformat

import (
	"encoding/json"
	"strconv"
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

// AttributionJSON returns the fields "time" and "user", which are null if they are unknown, and "expired_lease" for an expiry.
func AttributionJSON(a changeset.Attribution) map[string]any {
	if a.Time.IsZero() {
		return map[string]any{"time": nil, "user": nil}
	}
	user, exact := UserJSON(a.User)
	fields := map[string]any{"time": changeset.TimeText(a.Time), "user": user}
	if exact != nil {
		fields["user_base64"] = exact
	}
	if a.ExpiredLease != 0 {
		fields["expired_lease"] = strconv.FormatInt(a.ExpiredLease, 16)
	}
	return fields
}
