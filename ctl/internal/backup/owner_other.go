//go:build !linux

package backup

func keepOwner(...string) error { return nil }
