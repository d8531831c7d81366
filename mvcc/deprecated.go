package mvcc

// BytesInUse equals Bytes, which is a logical size and so includes no unused space.
//
// Deprecated: use [Store.Bytes].
func (s *Store) BytesInUse() int64 { return s.Bytes() }

// BytesInUse equals Bytes.
//
// Deprecated: use [View.Bytes].
func (v *View) BytesInUse() int64 { return v.bytes }
