package conn

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// LoginFlags hold the credentials. Their variables are read only at login, so that the help never shows a password
// as a default.
type LoginFlags struct {
	user, password, token string
}

func (f *LoginFlags) bind(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.user, "user", "", "user to log in as, NAME[:PASSWORD]; prompts for a missing password ($HOLDFAST_USER)")
	cmd.Flags().StringVar(&f.password, "password", "", "password for --user, which is then taken as the whole user name ($HOLDFAST_PASSWORD)")
	cmd.Flags().StringVar(&f.token, "auth-jwt-token", "", "token to log in with instead of a password ($HOLDFAST_AUTH_JWT_TOKEN)")
}

// resolve returns the name and password to log in with, "" for none.
func (f *LoginFlags) resolve() (name, password string, err error) {
	if f.token == "" && f.user == "" && f.password == "" {
		f.token = FromEnv("AUTH_JWT_TOKEN")
	}
	if f.token != "" {
		return "", "", nil
	}
	text, preset := f.user, FromEnv("PASSWORD")
	if text == "" {
		text = FromEnv("USER")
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
		password, err = askPassword(name)
	}
	return name, password, err
}

// askPassword asks on the terminal, since standard input may be the value to put.
func askPassword(name string) (string, error) {
	device := "/dev/tty"
	if runtime.GOOS == "windows" {
		device = "CONIN$"
	}
	terminal, err := os.OpenFile(device, os.O_RDWR, 0)
	if err != nil {
		return "", cli.ExitWith(cli.ExitUsage, fmt.Errorf("user %s needs a password, but there is no terminal to prompt on: pass --user %s:PASSWORD or set $HOLDFAST_PASSWORD", name, name))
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

const loginHelp = `login required: authentication is enabled (%w)
  with a password:     --user NAME, which prompts for the password, or $HOLDFAST_USER and $HOLDFAST_PASSWORD
  with a certificate:  --cert and --key, with the user name as the certificate's common name`

// Explain adds the next step to an authentication or permission error.
func (f *LoginFlags) Explain(err error) error {
	if err == nil {
		return nil
	}
	has := func(known error) bool { return strings.Contains(err.Error(), known.Error()) } // a watch has the text only
	switch {
	case has(rpctypes.ErrUserEmpty):
		return &LoginError{cli.ExitWith(cli.ExitNo, fmt.Errorf(loginHelp, err))}
	case has(rpctypes.ErrAuthFailed):
		return &LoginError{cli.ExitWith(cli.ExitNo, fmt.Errorf("login failed: wrong user name or password (%w)", err))}
	case has(rpctypes.ErrPermissionDenied):
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("none of this user's roles permits the request (%w)", err))
	}
	return err
}

// LoginError means that the credentials are missing or wrong, so all further requests would fail too.
type LoginError struct{ error }

func (e *LoginError) Unwrap() error { return e.error }
