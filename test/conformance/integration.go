package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
)

// integrationFile is a file of etcd's integration suite, and integrationFunctions are its tests that run against
// processes, with their helpers.
const integrationFile = "v3_lease_test.go"

var integrationFunctions = []string{
	"TestV3LeaseKeepAliveForwardingCatchError", "setupLeaseForwardingCluster", "getLeaseKeepAliveMetric", "sleepBeforeServingLeaseRenew",
}

// integrationHeader precedes those functions, and replaces etcd's framework by this module's.
const integrationHeader = `package integration_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	gofail "go.etcd.io/gofail/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/test/conformance/integration"
)
`

// integrationOverlay returns a file for go's -overlay, which adds the unmodified functions to package integration.
func (s *suite) integrationOverlay() (string, error) {
	dir, err := s.sourceDir()
	if err != nil {
		return "", err
	}
	tests, err := extractFunctions(filepath.Join(dir, integrationFile), integrationFunctions)
	if err != nil {
		return "", err
	}
	extracted, overlay := s.path("work", integrationFile+".txt"), s.path("work", "overlay.json")
	if err := os.WriteFile(extracted, []byte(integrationHeader+tests), 0o644); err != nil {
		return "", err
	}
	mapping, err := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join("integration", integrationFile): extracted}})
	if err != nil {
		return "", err
	}
	return overlay, os.WriteFile(overlay, mapping, 0o644)
}

// extractFunctions returns the source of the named functions of a Go file.
func extractFunctions(path string, names []string) (string, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}
	var out []byte
	for _, name := range names {
		i := slices.IndexFunc(file.Decls, func(d ast.Decl) bool {
			f, ok := d.(*ast.FuncDecl)
			return ok && f.Name.Name == name
		})
		if i < 0 {
			return "", fmt.Errorf("%s has no function %s: update integrationFunctions", path, name)
		}
		out = fmt.Appendf(out, "\n%s\n", source[file.Decls[i].Pos()-file.FileStart:file.Decls[i].End()-file.FileStart])
	}
	return string(out), nil
}
