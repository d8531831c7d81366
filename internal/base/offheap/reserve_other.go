//go:build !linux

package offheap

func reserve(int) []byte { return nil }

func giveBack([]byte) {}
