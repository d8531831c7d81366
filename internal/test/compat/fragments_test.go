package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// Released status, health and member commands choose their advice by these fragments of a
// member's texts, because they predate reason codes. The rest of each text may be reworded.
func TestMatchedFragmentsStay(t *testing.T) {
	for file, fragments := range map[string][]string{
		"member/recovery/rejoin.go":           {"take it in again"},
		"member/recovery/divergence.go":       {"differ from that of a majority"},
		"server/api/maintenance.go":           {"doesn't vote yet"},
		"server/internal/front/addresses.go":  {"reads its data"},
		"server/internal/condition/probe.go":  {"catching up"},
		"server/internal/peerhttp/waiting.go": {"takes it in again"},
		"transport/frame.go":                  {"doesn't take part yet"},
		"server/internal/driver/conditions.go": {
			"disk hangs", "disk is full", "catching up", "the log that the leader sends", "none can be reached",
			"the leader of the cluster that this member joins", "refuse this one",
		},
	} {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../../..", file), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		var literals strings.Builder
		for node := range ast.Preorder(parsed) {
			if literal, ok := node.(*ast.BasicLit); ok {
				literals.WriteString(literal.Value)
			}
		}
		for _, fragment := range fragments {
			if !strings.Contains(literals.String(), fragment) {
				t.Errorf("no text in %s contains %q, which released commands match", file, fragment)
			}
		}
	}
}
