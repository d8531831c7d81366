// Package library tests Holdfast as a Go library. It runs the tests of testdata/user in a
// module of their own, which can't import internal packages, and checks docs/reference/library.md
// against the code.
package library
