package serve

import (
	"context"
	"io"
	"log"
	"log/slog"
	"os"
	"strings"

	"google.golang.org/grpc/grpclog"
)

// libraryLines logs the output of libraries; each call of Write is one line.
type libraryLines struct{}

// Write implements io.Writer.
func (libraryLines) Write(p []byte) (int, error) {
	slog.Default().Log(context.Background(), slog.LevelWarn, strings.TrimSpace(string(p)))
	return len(p), nil
}

// RedirectLibraryLogs sends gRPC's error messages to the structured log instead of stderr. It must run before
// anything uses gRPC.
func RedirectLibraryLogs() {
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, libraryLines{}))
}

// setDefaultLog makes logger the log of the whole process, package log included.
// With GODEBUG=http2debug it does nothing, so that Go's HTTP/2 lines are printed as
// they are.
func setDefaultLog(logger *slog.Logger) {
	if strings.Contains(os.Getenv("GODEBUG"), "http2debug") {
		return
	}
	log.SetFlags(log.Lshortfile) // slog asks for the caller then
	slog.SetDefault(logger)
}
