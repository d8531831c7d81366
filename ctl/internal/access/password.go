package access

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// newCredentials are the name and the password that "user add" or "user passwd" sets.
type newCredentials struct {
	name, password          string
	noPassword, interactive bool
}

// passwordBytesMax is the limit of bcrypt, with which members hash passwords.
const passwordBytesMax = 72

// readsNewPassword reports whether the command line of "user add" or "user passwd" lacks the new password.
func readsNewPassword(cmd *cobra.Command, args []string) bool {
	return cmd.Name() == "passwd" ||
		cmd.Name() == "add" && !strings.Contains(args[0], ":") && !cmd.Flags().Changed("new-user-password") && !cmd.Flags().Changed("no-password")
}

func (u *newCredentials) readForAdd(args []string) error {
	name, password, inArgument := strings.Cut(args[0], ":")
	switch {
	case u.noPassword && u.password != "":
		return cli.ExitWith(cli.ExitUsage, errors.New("--no-password contradicts --new-user-password: pass only one of the flags"))
	case u.noPassword || u.password != "":
		u.name = args[0]
	case inArgument:
		u.name, u.password = name, password
	default:
		return u.readForChange(args)
	}
	return u.check()
}

func (u *newCredentials) readForChange(args []string) (err error) {
	u.name = args[0]
	if u.interactive && term.IsTerminal(int(os.Stdin.Fd())) {
		u.password, err = askTwice(cli.Visible(u.name))
	} else {
		u.password, err = conn.ReadPassword(os.Stdin, passwordBytesMax)
	}
	if err != nil {
		return err
	}
	return u.check()
}

// check refuses the empty values that an unset variable in a script produces. A member would accept an empty password.
func (u *newCredentials) check() (err error) {
	switch {
	case u.name == "":
		err = errors.New("the user name is empty: pass a name")
	case u.password == "" && !u.noPassword:
		err = errors.New("the password is empty: type a password at the prompt, or pass it on standard input")
	case len(u.password) > passwordBytesMax:
		err = fmt.Errorf("the password is longer than %d bytes, the limit: use a shorter password", passwordBytesMax)
	}
	return cli.ExitWith(cli.ExitUsage, err)
}

func askTwice(name string) (string, error) {
	password, err := conn.AskPassword(os.Stdin, os.Stderr, "New password for "+name+": ")
	if err != nil {
		return "", err
	}
	again, err := conn.AskPassword(os.Stdin, os.Stderr, "Repeat the new password: ")
	if err == nil && again != password {
		err = errors.New("the passwords differ, so nothing was changed: run the command again")
	}
	return password, err
}
