//go:build !linux

package backup

func keepOwner(...string) error { return nil }

func createAsOwner(input, dataDir, walDir string) (end func()) { return func() {} }
