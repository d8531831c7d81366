//go:build e2e

package integration_test

import (
	"testing"

	"go.etcd.io/etcd/tests/v3/framework/e2e"
)

// The command conformance adds etcd's tests to this package when it builds the package.
func TestMain(m *testing.M) {
	e2e.InitFlags()
	m.Run()
}
