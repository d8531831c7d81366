package state

// Admit is equivalent to CheckAlarms.
//
// Deprecated: use [CheckAlarms].
func Admit(body Body, noSpace, corrupt bool) error { return CheckAlarms(body, noSpace, corrupt) }

// BytesInUse equals Bytes, which is a logical size and so includes no unused space.
//
// Deprecated: use [State.Bytes].
func (s *State) BytesInUse() int64 { return s.Bytes() }
