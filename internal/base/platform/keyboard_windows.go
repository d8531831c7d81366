package platform

import (
	"context"
	"os"
	"strings"

	"golang.org/x/sys/windows"
)

// AwaitKey returns when any of the keys is pressed, or when ctx ends, and restores the console. Ctrl-C keeps its meaning.
// Standard input is used only if it is a console. A read can remain pending, so the process should exit afterwards.
func AwaitKey(ctx context.Context, keys string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mode uint32
	if windows.GetConsoleMode(windows.Stdin, &mode) == nil {
		_ = windows.SetConsoleMode(windows.Stdin, mode&^(windows.ENABLE_LINE_INPUT|windows.ENABLE_ECHO_INPUT))
		defer windows.SetConsoleMode(windows.Stdin, mode)
		go func() {
			for typed := make([]byte, 256); ctx.Err() == nil; {
				n, err := os.Stdin.Read(typed)
				if err != nil {
					return
				}
				if strings.ContainsAny(string(typed[:n]), keys) {
					cancel()
				}
			}
		}()
	}
	<-ctx.Done()
}
