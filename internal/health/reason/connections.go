package reason

import (
	"fmt"
	"strings"
)

// ConnectionLimit: a member accepts no further client connection. The member can't report this code to a new client,
// so only tools use it.
const ConnectionLimit Code = "connection-limit"

// ConnectionsPath is the route of the peer port that returns [Connections] with all fields. The limit doesn't apply to
// that port.
const ConnectionsPath = "/members/connections"

// ConnectionsAdvice is the next step for a member that is near its connection limit, or has reached it.
const ConnectionsAdvice = "check the hosts with the most connections for clients that don't close them, " +
	"or raise the member's limit of open files and restart the member"

// Connections describes the client connections of a member.
type Connections struct {
	Open  int `json:"open"`
	Limit int `json:"limit"` // 0 means no limit
	// Reached is true while a client URL accepts no connection. Open can be below Limit then, because each other
	// client URL keeps room for one connection.
	Reached bool `json:"reached,omitempty"`

	// Hosts has the hosts with the most connections, largest first. A Report is public, and omits the hosts.
	Hosts []Host `json:"hosts,omitempty"`
	// ClientURLs identifies the member at ConnectionsPath.
	ClientURLs []string `json:"client_urls,omitempty"`
}

// Host is the number of open connections from one address.
type Host struct {
	Address     string `json:"address"`
	Connections int    `json:"connections"`
}

// Near reports whether 80 % or more of the limit is in use.
func (c Connections) Near() bool { return c.Reached || c.Limit > 0 && 5*c.Open >= 4*c.Limit }

// HostsText lists the hosts, as in "10.0.0.7 (290), 10.0.0.8 (4)".
func (c Connections) HostsText() string {
	var texts []string
	for _, h := range c.Hosts {
		texts = append(texts, fmt.Sprintf("%s (%d)", h.Address, h.Connections))
	}
	return strings.Join(texts, ", ")
}

// String describes the use of the limit, with the hosts if they are known.
func (c Connections) String() string {
	text := fmt.Sprintf("%d client connections are open, and the connection limit is %d", c.Open, c.Limit)
	if len(c.Hosts) > 0 {
		text += "; the hosts with the most: " + c.HostsText()
	}
	return text
}
