package auth

// Still does what CheckSession does.
//
// Deprecated: use [View.CheckSession].
func (v *View) Still(s Session, key, end []byte) error { return v.CheckSession(s, key, end) }
