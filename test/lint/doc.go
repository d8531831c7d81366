// Package lint enforces project rules that the compiler can't: the order of layers, the restrictions on deterministic code,
// limits on file and function size, the statements allowed in the header of an if or a switch, and that the names quoted
// in documents and comments exist. It contains only tests.
//
// Each rule has a reason, which a violation prints. To change a rule, edit its table and explain why in the commit.
// DESIGN.md describes the architecture that layers_test.go enforces.
package lint
