// This program succeeds if the host can run it. See test-32-bit in the Makefile.
package main

func main() {}
