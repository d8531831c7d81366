package browser

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

const root = "../.."

// All tests share one build of the command and one Chromium.
var stopBrowser = func() {}

func TestMain(m *testing.M) {
	defer func() { stopBrowser() }()
	m.Run()
}

var build = sync.OnceValues(func() (string, error) {
	c := exec.Command("make", "build")
	c.Dir = root
	if out, err := c.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return filepath.Abs(filepath.Join(root, "bin", "holdfast"))
})

// binary returns the path of the command.
func binary(t *testing.T) string {
	t.Helper()
	name, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return name
}

// explore starts the page's server on a free port, outside of a checkout, and returns its address.
func explore(t *testing.T, holdfast string, args ...string) string {
	t.Helper()
	c := exec.Command(holdfast, append([]string{"explore", "--open=false", "--listen", "127.0.0.1:0"}, args...)...)
	c.Dir, c.Stderr = t.TempDir(), os.Stderr
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Process.Signal(os.Interrupt)
		if err := c.Wait(); err != nil {
			t.Errorf("explore ended with %v", err)
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(line)
}

var chromium = sync.OnceValues(func() (context.Context, error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.Flag("disable-dev-shm-usage", true),
		chromedp.StartTimeout(2*time.Minute))
	if name := os.Getenv("HOLDFAST_BROWSER"); name != "" {
		options = append(options, chromedp.ExecPath(name))
	}
	allocated, stop := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, end := chromedp.NewContext(allocated)
	stopBrowser = func() { end(); stop() }
	return ctx, chromedp.Do(ctx)
})

// page opens a tab. An exception in a script fails the test.
func page(t *testing.T) context.Context {
	t.Helper()
	browser, err := chromium()
	if err != nil {
		t.Fatalf("%v\nInstall Chromium (Debian: apt-get install chromium), or set HOLDFAST_BROWSER to its path.", err)
	}
	ctx, end := chromedp.NewContext(browser, chromedp.WithNewWindow(false)) // so that a new tab hides the earlier tabs
	t.Cleanup(end)
	ctx, end = context.WithTimeout(ctx, 15*time.Minute)
	t.Cleanup(end)
	listen(t, ctx, func(event any) {
		if e, ok := event.(*runtime.EventExceptionThrown); ok {
			t.Errorf("the page: %v", &chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails})
		}
	})
	do(t, ctx, send(cdppage.BringToFront, cdp.Empty{})) // a tab in the background draws no frames
	return ctx
}

func do(t *testing.T, ctx context.Context, actions ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(ctx, actions...); err != nil {
		t.Fatal(err)
	}
}

// result returns the value of an action.
func result[T any](t *testing.T, ctx context.Context, action chromedp.Action[T]) T {
	t.Helper()
	value, err := chromedp.Run(ctx, action)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// ask returns the value of a script, or of the script's promise.
func ask[T any](t *testing.T, ctx context.Context, script string) T {
	t.Helper()
	return result(t, ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
}

// listen calls handle with each later event of the tab.
func listen(t *testing.T, ctx context.Context, handle func(event any)) {
	t.Helper()
	if err := chromedp.Listen(ctx, handle); err != nil {
		t.Fatal(err)
	}
}

// execute runs a script, and ignores the script's value.
func execute(script string) chromedp.Action[chromedp.Void] {
	return chromedp.Evaluate[chromedp.Void](script)
}

// send sends a command of the DevTools protocol that has no result.
func send[P any](command cdp.Command[P, cdp.Empty], params P) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, command, params)
		return err
	})
}

// emulateMedia sets a feature that CSS media queries read.
func emulateMedia(name, value string) chromedp.Action[chromedp.Void] {
	return send(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: name, Value: value}}})
}

// emulateFocus makes the page behave as if its window had the focus.
func emulateFocus() chromedp.Action[chromedp.Void] {
	return send(emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
}
