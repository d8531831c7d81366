package replica

// Flow is one client's share of a member's writes. A driver keeps a Flow for each client connection, and passes its
// address in each [Request]. The zero value is ready for use. A Flow belongs to one [Replica], and must not be copied.
type Flow struct{}
