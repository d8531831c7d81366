//go:build !linux

package guest

import (
	"fmt"
	"os"
)

// Main refuses to run "trials guest".
func Main() {
	fmt.Fprintln(os.Stderr, "guest: the check needs Linux; run it on a Debian machine")
	os.Exit(2)
}
