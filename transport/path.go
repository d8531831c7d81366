package transport

// Path describes how a member is connected to a peer.
type Path uint8

const (
	// PathDown: the members exchange no frames.
	PathDown Path = iota
	// PathDirect: each member has dialed the other.
	PathDirect
	// PathOutbound: only this member's dial has succeeded.
	PathOutbound
	// PathInbound: only the peer's dial has succeeded.
	PathInbound
	// PathRelayed: a third member forwards the connection.
	PathRelayed
)

// String returns the name that status reports use.
func (p Path) String() string {
	return [...]string{"down", "direct", "outbound", "inbound", "relayed"}[p]
}
