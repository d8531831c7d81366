// Package testpty gives a test a pseudoterminal, on Linux.
package testpty
