package conn

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// A context names a cluster together with the credentials for that cluster. Variables outlive the task for which they
// were set, so no variable adds to a context or overrides a part of it:
//
//  1. --context replaces the clusterVariables. Other flags override the context.
//  2. $HOLDFAST_CONTEXT is unused if the command line names another cluster. Errors of TLS and of the login then say so.
//  3. $HOLDFAST_CONTEXT together with one of the clusterVariables is an error, because either can be the leftover.

// clusterVariables select a cluster, an identity or whom to trust, after HOLDFAST_ or ETCDCTL_.
var clusterVariables = []string{
	"ENDPOINTS", "DISCOVERY_SRV", "DISCOVERY_SRV_NAME", "INSECURE_DISCOVERY", "INSECURE_TRANSPORT", "INSECURE_SKIP_TLS_VERIFY",
	"CACERT", "CERT", "KEY", "USER", "AUTH_JWT_TOKEN",
}

// contextFlag is the value of --context.
type contextFlag struct {
	flags *Flags
	path  string
	after string // the --endpoints that precede the flag
}

func (c *contextFlag) String() string { return c.path }
func (c *contextFlag) Type() string   { return "FILE" }

func (c *contextFlag) Set(path string) error {
	if path == "" { // probably a script's unset variable, which must not select the default cluster
		return errors.New("the file name is empty: name a context, or remove the flag")
	}
	c.path = path
	if c.flags.given.Changed {
		c.after = c.flags.Endpoints
	}
	return nil
}

// Of returns the connection flags of cmd, or nil if cmd is nil or has none.
func Of(cmd *cobra.Command) *Flags {
	if cmd == nil || cmd.Flags().Lookup("context") == nil {
		return nil
	}
	if flag, ok := cmd.Flags().Lookup("context").Value.(*contextFlag); ok {
		return flag.flags
	}
	return nil
}

func (f *Flags) bindContext(cmd *cobra.Command) {
	flag := &contextFlag{flags: f}
	cmd.Flags().Var(flag, "context", "YAML file with a cluster's endpoints, certificates and user; other flags override the file ($HOLDFAST_CONTEXT)")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		defer anchorContextVariable()
		if flag.path != "" {
			return cli.ExitWith(cli.ExitConfig, f.useContextFlag(cmd.Flags(), flag))
		}
		return cli.ExitWith(cli.ExitConfig, f.useContextVariable(cmd.Flags()))
	}
}

// anchorContextVariable makes $HOLDFAST_CONTEXT absolute, because a child process may change its directory.
func anchorContextVariable() {
	if path := os.Getenv("HOLDFAST_CONTEXT"); path != "" {
		_ = os.Setenv("HOLDFAST_CONTEXT", absolute(path)) // fails only for binary data
	}
}

func (f *Flags) useContextFlag(flags *pflag.FlagSet, flag *contextFlag) error {
	file, err := readContext(flag.path)
	if err != nil {
		return err
	}
	if f.given.Changed && f.Endpoints == flag.after && !file.lists(f.Members()) { // a wrapper's default cluster must not override its caller's context
		return fmt.Errorf("--endpoints %s precedes --context %s, which doesn't list those endpoints: "+
			"remove one of the flags, or put --endpoints last to use the context's credentials there", f.Endpoints, flag.path)
	}
	return f.applyContext(flags, flag.path, file)
}

func (f *Flags) useContextVariable(flags *pflag.FlagSet) error {
	path := os.Getenv("HOLDFAST_CONTEXT")
	if path == "" {
		return nil
	}
	if f.login.unused = f.namedOtherwise(flags); f.login.unused != "" {
		return nil
	}
	file, err := readContext(path)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(f.Members(), func(e string) bool { return !file.lists([]string{e}) }); f.given.Changed && i >= 0 {
		f.login.unused = unusedContext(fmt.Sprintf("that context doesn't list the endpoint %s: write the endpoint as the context does, "+
			"or put --context %s before --endpoints to use the context's credentials there", f.Members()[i], cli.Quoted(path)))
		return nil
	}
	if others := setClusterVariables(); len(others) > 0 {
		return fmt.Errorf("$HOLDFAST_CONTEXT is set together with $%s, so the cluster or the user is ambiguous: run \"unset %s\" or \"unset HOLDFAST_CONTEXT\", or pass --context %s",
			strings.Join(others, ", $"), strings.Join(others, " "), cli.Quoted(path))
	}
	return f.applyContext(flags, path, file)
}

// namedOtherwise returns the reason if the command line names its cluster by other means than --endpoints.
func (f *Flags) namedOtherwise(flags *pflag.FlagSet) unusedContext {
	if f.given.Hidden {
		return "the arguments name the endpoints: pass the certificates and the user as flags"
	}
	for _, name := range []string{"discovery-srv", "config-file"} {
		if flags.Changed(name) {
			return unusedContext("--" + name + " names the cluster: remove that flag, or pass the context as --context")
		}
	}
	return ""
}

func setClusterVariables() (names []string) {
	for _, prefix := range []string{"HOLDFAST_", "ETCDCTL_"} {
		for _, name := range clusterVariables {
			if os.Getenv(prefix+name) != "" {
				names = append(names, prefix+name)
			}
		}
	}
	return names
}

// applyContext replaces the values from clusterVariables with those of the context.
func (f *Flags) applyContext(flags *pflag.FlagSet, path string, file contextFile) error {
	for _, name := range contextKeys {
		s, inFile := file[name]
		value, replaced := withoutVariable(name)
		if inFile && !overridden(flags, name) {
			value, replaced = s.value, true
			if isPathKey(name) {
				if err := s.checkReadable(name); err != nil {
					return inContext(path, err)
				}
			}
		}
		if replaced && !flags.Changed(name) {
			if err := flags.Lookup(name).Value.Set(value); err != nil {
				return inContext(path, errorAt(s.line, "%s: %v", name, err))
			}
		}
	}
	if f.given.Changed && !flags.Changed("insecure-transport") && strings.HasPrefix(file["endpoints"].value, "https://") {
		f.TLS.Always = true // an address without a scheme must not get the password in plaintext
	}
	f.Context, f.login.inContext = absolute(path), true
	return nil
}

// withoutVariable returns the default of a flag that one of the clusterVariables may have preset.
func withoutVariable(name string) (value string, preset bool) {
	switch name {
	case "endpoints", "discovery-srv", "discovery-srv-name", "cacert", "cert", "key":
		return "", true
	case "insecure-discovery", "insecure-transport":
		return "true", true
	case "insecure-skip-tls-verify":
		return "false", true
	}
	return "", false
}

// overridden reports whether a flag replaces a context's key. A flag that names another identity replaces the whole
// login, which the cluster would prefer to a certificate. A login keeps the certificate, which the handshake may need.
func overridden(flags *pflag.FlagSet, key string) bool {
	by := []string{key}
	switch key {
	case "endpoints":
		by = append(by, "discovery-srv")
	case "insecure-skip-tls-verify":
		by = append(by, "cacert")
	case "cert", "key":
		by = []string{"cert", "key"}
	case "user":
		by = append(by, "auth-jwt-token", "cert")
	case "password", "auth-jwt-token":
		by = []string{"user", "password", "auth-jwt-token", "cert"}
	}
	return slices.ContainsFunc(by, flags.Changed)
}

// absolute returns a path that names the same file from any directory.
func absolute(path string) string {
	dir, name := filepath.Split(path)
	if strings.Contains(dir, "..") && !filepath.IsAbs(dir) { // Abs would remove the "..", even after a symbolic link
		if here, err := os.Getwd(); err == nil {
			return here + string(filepath.Separator) + dir + name
		}
	}
	if full, err := filepath.Abs(path); err == nil && !filepath.IsAbs(path) {
		return full
	}
	return path
}

// ContextWords returns --context and the flags that override the context's cluster or certificates, unquoted. The
// result is nil without a context, and for a context from a pipe, which another command can't read again.
func (f *Flags) ContextWords(flags *pflag.FlagSet) []string {
	if info, err := os.Stat(f.Context); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	words := []string{"--context", f.Context}
	if flags.Changed("endpoints") || flags.Changed("discovery-srv") {
		words = append(words, "--endpoints", f.Endpoints)
	}
	for _, name := range []string{"cacert", "cert", "key"} {
		if flags.Changed(name) {
			words = append(words, "--"+name, flags.Lookup(name).Value.String())
		}
	}
	if flags.Changed("insecure-transport") {
		words = append(words, fmt.Sprint("--insecure-transport=", !f.TLS.Always))
	}
	if flags.Changed("insecure-skip-tls-verify") {
		words = append(words, fmt.Sprint("--insecure-skip-tls-verify=", f.TLS.Insecure))
	}
	return words
}
