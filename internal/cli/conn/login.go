package conn

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// LoginFlags hold the credentials. Their variables are read only at login, so that the help never shows a password
// as a default.
type LoginFlags struct {
	user, password, token string
	piped                 string // the password from standard input, which can be read only once
	inputReserved         bool
	inContext             bool // see variable
	unused                unusedContext
	denials               *denials // set by Config
}

// ReserveInput keeps a login from reading its password from standard input, which has the command's own data.
func (f *Flags) ReserveInput() { f.login.inputReserved = true }

func (f *LoginFlags) bind(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.user, "user", "", "user to log in as, NAME[:PASSWORD]; prompts for a missing password ($HOLDFAST_USER)")
	cmd.Flags().StringVar(&f.password, "password", "", "password for --user, which is then taken as the whole user name ($HOLDFAST_PASSWORD)")
	cmd.Flags().StringVar(&f.token, "auth-jwt-token", "", "token to log in with instead of a password ($HOLDFAST_AUTH_JWT_TOKEN)")
}

// WithoutSecrets removes the variables with a password or a token from an environment, for a child that is no client of the store.
func WithoutSecrets(environment []string) []string {
	return slices.DeleteFunc(environment, func(entry string) bool {
		name, value, _ := strings.Cut(entry, "=")
		program, setting, _ := strings.Cut(strings.ToUpper(name), "_") // Windows ignores the case
		secret := setting == "PASSWORD" || setting == "AUTH_JWT_TOKEN" || setting == "USER" && strings.Contains(value, ":")
		return secret && (program == "HOLDFAST" || program == "ETCDCTL")
	})
}

// resolve returns the name and password to log in with, "" for none. try checks a line that may be the password.
func (f *LoginFlags) resolve(try func(name, password string) error) (name, password string, err error) {
	if f.token == "" && f.user == "" && f.password == "" {
		f.token = f.variable("AUTH_JWT_TOKEN")
	}
	if f.token != "" {
		return "", "", nil
	}
	text, preset := f.user, f.variable("PASSWORD")
	if text == "" {
		text = f.variable("USER")
	}
	if text == "" {
		if f.password != "" {
			err = cli.ExitWith(cli.ExitUsage, errors.New("--password requires --user"))
		}
		return "", "", err
	}
	if f.password != "" && f.user != "" || f.password == "" && f.user == "" && preset != "" {
		return text, cmp.Or(f.password, preset), nil // a name with a colon is possible, as in etcdctl
	}
	name, inText, _ := strings.Cut(text, ":")
	if password = cmp.Or(f.password, inText, preset); password == "" {
		password, err = f.missingPassword(name, try)
	}
	return name, password, err
}

// variable is FromEnv for a credential. With a context, only $HOLDFAST_PASSWORD counts, so that the file needs no secret,
// and only if $HOLDFAST_USER doesn't say that the password is another user's.
func (f *LoginFlags) variable(name string) string {
	if !f.inContext {
		return FromEnv(name)
	}
	user, _, _ := strings.Cut(f.user, ":")
	if owner := os.Getenv("HOLDFAST_USER"); name != "PASSWORD" || owner != "" && owner != user {
		return ""
	}
	return os.Getenv("HOLDFAST_PASSWORD")
}

// passwordBytesMax limits a password on standard input.
const passwordBytesMax = 4096

// missingPassword reads a line from a pipe or a file, as etcdctl does, or else asks on the terminal.
func (f *LoginFlags) missingPassword(name string, try func(name, password string) error) (_ string, err error) {
	if f.piped == "" && !f.inputReserved && !cli.IsTerminal(os.Stdin) {
		notice := time.AfterFunc(time.Second, func() { fmt.Fprintf(os.Stderr, "Waiting for the password of %s on standard input\n", name) })
		if inputMayBelongToCaller() {
			f.piped, err = passwordInSharedInput(os.Stdin, func(password string) error {
				notice.Stop()
				return try(name, password)
			})
		} else {
			f.piped, err = ReadPassword(os.Stdin, passwordBytesMax)
		}
		notice.Stop()
		if f.piped == "" && err == nil {
			err = checkPrompt(name)
		}
	}
	if f.piped != "" || err != nil {
		return f.piped, err
	}
	return askPassword(name)
}

// ReadPassword reads byte by byte, so that the following lines remain for a script's next command. It stops early in a
// line that is longer than bytesMax.
func ReadPassword(r io.Reader, bytesMax int) (string, error) {
	text := textfile.NewReader(singleBytes{r})
	var line []byte
	for b := make([]byte, 1); len(line) <= bytesMax+len("\r"); line = append(line, b[0]) {
		_, err := io.ReadFull(text, b)
		if err != nil && !errors.Is(err, io.EOF) {
			return "", fmt.Errorf("reading the password from standard input: %w", err)
		}
		if err != nil || b[0] == '\n' {
			break
		}
	}
	password := strings.TrimSuffix(string(line), "\r")
	if len(password) <= bytesMax && (!utf8.ValidString(password) || strings.Contains(password, "\x00")) {
		return "", cli.ExitWith(cli.ExitUsage, errors.New("the password on standard input is not UTF-8, or has a NUL byte: save it as UTF-8"))
	}
	return password, nil
}

// singleBytes keeps a buffered reader from reading ahead.
type singleBytes struct{ io.Reader }

func (s singleBytes) Read(p []byte) (int, error) { return s.Reader.Read(p[:min(1, len(p))]) }

func openTerminal() (*os.File, error) {
	device := "/dev/tty"
	if runtime.GOOS == "windows" {
		device = "CONIN$"
	}
	return os.OpenFile(device, os.O_RDWR, 0)
}

// askPassword asks on the terminal, since standard input may be the value to put.
func askPassword(name string) (string, error) {
	terminal, err := openTerminal()
	if err != nil {
		return "", cli.ExitWith(cli.ExitUsage, fmt.Errorf("user %s needs a password, but there is no terminal to prompt on: pass --user %s:PASSWORD or set $HOLDFAST_PASSWORD"+withheld, name, name))
	}
	defer terminal.Close()
	prompt := terminal
	if runtime.GOOS == "windows" { // the console's input is no output
		prompt = os.Stderr
	}
	return AskPassword(terminal, prompt, "Password for "+name+": ")
}

// AskPassword writes a question to prompt, and reads a password from a terminal without echo.
func AskPassword(terminal, prompt *os.File, question string) (string, error) {
	fmt.Fprint(prompt, question)
	password, err := term.ReadPassword(int(terminal.Fd()))
	fmt.Fprintln(prompt)
	if err == nil && len(password) == 0 {
		err = errors.New("no password was entered")
	}
	return string(password), err
}

// withheld follows advice to set a variable that WithoutSecrets may have removed.
const withheld = " (holdfast env and register withhold the password from commands and checks)"

const loginHelp = `login required: authentication is enabled (%w)
  with a password:     --user NAME, which prompts for the password, or $HOLDFAST_USER and $HOLDFAST_PASSWORD` + withheld + `
  with a certificate:  --cert and --key, with the user name as the certificate's common name`

const contextLoginHelp = `login required: authentication is enabled (%w)
  with a password:     add user to the context, or pass --user NAME; either prompts for the password
  with a certificate:  add cert and key to the context, with the user name as the certificate's common name`

// Explain adds the next step to an authentication or permission error.
func (f *LoginFlags) Explain(err error) error {
	if err == nil {
		return nil
	}
	has := func(known error) bool { return strings.Contains(err.Error(), known.Error()) } // a watch has the text only
	switch {
	case has(rpctypes.ErrUserEmpty) && f.inContext:
		return &LoginError{cli.ExitWith(cli.ExitNo, fmt.Errorf(contextLoginHelp, err))}
	case has(rpctypes.ErrUserEmpty):
		return &LoginError{cli.ExitWith(cli.ExitNo, f.unused.explain(fmt.Errorf(loginHelp, err)))}
	case has(rpctypes.ErrAuthFailed):
		return &LoginError{cli.ExitWith(cli.ExitNo, f.unused.explain(fmt.Errorf("login failed: wrong user name or password (%w)", err)))}
	case has(rpctypes.ErrPermissionDenied):
		return cli.ExitWith(cli.ExitNo, f.unused.explain(f.denials.explain(err)))
	}
	return err
}

// LoginError means that the credentials are missing or wrong, so all further requests would fail too.
type LoginError struct{ error }

func (e *LoginError) Unwrap() error { return e.error }
