package auth

// KeySet returns nil if the caller has access to every key of a sorted set, and otherwise the error of [View.Keys].
// seek returns the set's first key at or after from. KeySet skips all keys within a granted range, so it calls seek
// once for each range that holds keys, however many keys the set has.
func (v *View) KeySet(c Caller, access Access, seek func(from string) (key string, found bool)) error {
	key, found := seek("")
	if !found {
		return nil
	}
	if err := v.Keys(c, access, []byte(key), nil); err != nil || v.Admin(c) == nil {
		return err
	}
	grants := v.grants(v.User(c.Name), access)
	for found {
		v.count(1)
		granted, ok := furthest(grants, key)
		if !ok {
			return ErrDenied
		}
		if granted.open {
			break
		}
		key, found = seek(granted.hi)
	}
	return nil
}
