package logging

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"gopkg.in/natefinch/lumberjack.v2"

	"github.com/holdfast-db/holdfast/internal/base/logpipe"
)

// Output is the checked configuration of the log.
type Output struct {
	// Unbuffered writes each line before the logging call returns. A blocked output then blocks the member.
	Unbuffered bool

	level   slog.Level
	console bool     // else JSON
	names   []string // "stderr", "stdout", or files
	// rotation rotates the only file among names; nil: none.
	rotation *lumberjack.Logger
}

// Flags are the values of etcd's --log flags.
type Flags struct {
	Level, Outputs, Format string
	Rotate                 bool
	Rotation               string // JSON
}

// levels are the values of etcd's flag, which are zap's levels. No line is
// logged above level error.
var levels = map[string]slog.Level{
	"debug": slog.LevelDebug, "info": slog.LevelInfo, "": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
	"dpanic": slog.LevelError + 1, "panic": slog.LevelError + 2, "fatal": slog.LevelError + 3,
}

// Parse checks the flags. An error names the wrong one.
func Parse(f Flags) (Output, error) {
	o := Output{}
	level, ok := levels[strings.ToLower(f.Level)]
	if !ok {
		return o, fmt.Errorf("--log-level must be debug, info, warn, error, panic or fatal (set to %q)", f.Level)
	}
	o.level = level
	switch f.Format {
	case "json", "":
	case "console":
		o.console = true
	default:
		return o, fmt.Errorf("unknown log format: %s, supported values json, console", f.Format)
	}
	if err := o.parseNames(f.Outputs); err != nil {
		return o, err
	}
	if !f.Rotate {
		return o, nil
	}
	return o, o.parseRotation(f.Rotation)
}

// parseNames reads etcd's list of outputs. "default" and "systemd/journal" mean
// stderr, which systemd itself sends to the journal. /dev/null turns off all outputs.
func (o *Output) parseNames(outputs string) error {
	list := strings.Split(outputs, ",")
	if outputs == "" {
		list = nil
	}
	if len(list) > 1 && slices.Contains(list, "default") {
		return errors.New(`multi logoutput for "default" is not supported yet`)
	}
	for _, name := range list {
		switch name {
		case "default", "systemd/journal":
			name = "stderr"
		case "/dev/null":
			o.names = []string{os.DevNull}
			return nil
		case "":
			return errors.New("--log-outputs has an empty name")
		}
		if !slices.Contains(o.names, name) {
			o.names = append(o.names, name)
		}
	}
	if len(o.names) == 0 {
		o.names = []string{"stderr"}
	}
	return nil
}

func isFile(output string) bool { return output != "stderr" && output != "stdout" }

func (o *Output) parseRotation(config string) error {
	files := 0
	for _, name := range o.names {
		if isFile(name) {
			files++
		}
	}
	if files != 1 {
		return errors.New("--log-outputs requires a single file path when --log-rotation-config-json is defined")
	}
	o.rotation = &lumberjack.Logger{}
	err := json.Unmarshal([]byte(config), o.rotation)
	var syntax *json.SyntaxError
	var kind *json.UnmarshalTypeError
	switch {
	case errors.As(err, &syntax):
		return fmt.Errorf("improperly formatted log rotation config: %w", err)
	case errors.As(err, &kind):
		return fmt.Errorf("invalid log rotation config: %w", err)
	}
	return err
}

// Open opens all outputs and returns the logger. The caller calls close when
// the member has ended.
func (o *Output) Open() (log *slog.Logger, close func() error, err error) {
	var writers []io.Writer
	var pipes []*logpipe.Writer
	var files []io.Closer
	var watched []*watchedOutput
	stderr := logpipe.New(os.Stderr, nil)
	close = func() error {
		var errs []error
		for _, p := range pipes {
			p.Flush()
		}
		for _, w := range watched {
			w.reportRest()
		}
		stderr.Flush()
		for _, f := range files {
			errs = append(errs, f.Close())
		}
		return errors.Join(errs...)
	}
	for _, output := range o.names {
		w, err := o.openOutput(output)
		if err != nil {
			return nil, nil, errors.Join(fmt.Errorf("--log-outputs: %w", err), close())
		}
		if c, ok := w.(io.Closer); ok && isFile(output) {
			files = append(files, c)
		}
		if output != "stderr" {
			watch := &watchedOutput{out: w, name: output, report: o.newLogger(stderr, slog.LevelError)}
			watched = append(watched, watch)
			w = watch
		}
		if !o.Unbuffered {
			pipe := logpipe.New(w, func(dropped int) {
				log.Warn("dropped log lines because the output was blocked", "output", output, "lines", dropped)
			})
			pipes, w = append(pipes, pipe), pipe
		}
		writers = append(writers, w)
	}
	log = slog.New(bufferedHandler{o.newLogger(io.MultiWriter(writers...), o.level).Handler(), pipes})
	return log, close, nil
}

// bufferedHandler is the handler of a logger from Open.
type bufferedHandler struct {
	slog.Handler
	pipes []*logpipe.Writer
}

// Flush waits briefly until the outputs have all records, so that a program's own text follows those records.
func (h bufferedHandler) Flush() {
	for _, p := range h.pipes {
		p.Flush()
	}
}

func (o *Output) newLogger(w io.Writer, level slog.Level) *slog.Logger {
	if o.console {
		return slog.New(newConsoleHandler(w, level))
	}
	return New(w, level)
}

func (o *Output) openOutput(output string) (io.Writer, error) {
	switch {
	case output == "stderr":
		return os.Stderr, nil
	case output == "stdout":
		return os.Stdout, nil
	case o.rotation != nil:
		o.rotation.Filename = output
		return o.rotation, nil
	}
	return os.OpenFile(output, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
}
