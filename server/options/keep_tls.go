package options

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// These options ask for TLS at the client port and at the peer port.
var (
	clientSecurity = []string{"client-cert-auth", "trusted-ca-file", "cert-file", "auto-tls"}
	peerSecurity   = []string{"peer-client-cert-auth", "peer-trusted-ca-file", "peer-cert-file", "peer-auto-tls"}
)

// keepTLS refuses variables that would remove TLS or client authentication that the file demands. Images and service
// units set variables that the file's author never sees. A flag is deliberate, and may override anything.
func (s *Set) keepTLS() error {
	file := s.fileAlone
	if file == nil {
		return nil
	}
	return errors.Join(
		s.keepEncrypted(file, []string{"listen-client-urls", "listen-client-http-urls"}, clientSecurity),
		s.keepEncrypted(file, []string{"listen-peer-urls"}, peerSecurity),
		s.keepEncrypted(file, []string{"listen-metrics-urls"}, nil),
		s.keepEnabled(file, "client-cert-auth"),
		s.keepEnabled(file, "peer-client-cert-auth"),
	)
}

// CheckListeners refuses an image's default URLs if they would defeat the TLS settings of flags or variables. Call it
// after Parse, and only before serving: another command in the container has the member's variables, but not its flags.
func (s *Set) CheckListeners() error {
	return errors.Join(s.checkDefaultURLs("listen-client-urls", clientSecurity), s.checkDefaultURLs("listen-peer-urls", peerSecurity))
}

// checkDefaultURLs refuses a plaintext URL from a HOLDFAST_DEFAULT_ variable if one of the security options is set.
// The built-in defaults are plaintext too, but listen only on loopback.
func (s *Set) checkDefaultURLs(listener string, security []string) error {
	r := s.byName[listener]
	plaintext, _ := splitByTLS(r.text)
	if r.origin.Kind != FromDefault || r.variable() == "" || len(plaintext) == 0 {
		return nil
	}
	for _, name := range security {
		if s.byName[name].asks() {
			return fmt.Errorf("%s=%s would serve without TLS, although --%s is set; give --%s an https URL, or pass --%[4]s=%[2]s if plaintext is intended",
				r.variable(), r.text, name, r.Name)
		}
	}
	return nil
}

// keepEncrypted checks a group of listeners that serve the same data. If the file asks for TLS, by a URL or, without
// URLs, by one of the security options, a variable may list only those plaintext URLs that the file lists too.
func (s *Set) keepEncrypted(file *Set, listeners, security []string) error {
	var demand *row
	var allowed []string
	for _, name := range listeners {
		r := file.byName[name]
		plaintext, secure := splitByTLS(r.text)
		allowed = append(allowed, plaintext...)
		if demand == nil && len(secure) > 0 {
			demand = r
		}
	}
	for _, name := range security {
		if r := file.byName[name]; demand == nil && len(allowed) == 0 && r.asks() {
			demand = r
		}
	}
	for _, name := range listeners {
		r := s.byName[name]
		plaintext, _ := splitByTLS(r.text)
		if demand != nil && r.variable() != "" && slices.ContainsFunc(plaintext, func(u string) bool { return !slices.Contains(allowed, u) }) {
			return weakens(r, "serve without TLS", demand)
		}
	}
	return nil
}

func (s *Set) keepEnabled(file *Set, name string) error {
	if r, demand := s.byName[name], file.byName[name]; demand.asks() && r.variable() != "" && !r.asks() {
		return weakens(r, "turn off authentication by certificate", demand)
	}
	return nil
}

func weakens(r *row, effect string, demand *row) error {
	action := "unset the variable"
	if r.origin.Kind == FromDefault {
		action = "set " + r.key() + " in the file"
	}
	return fmt.Errorf("%s=%s would %s, but %s has %s: %s; %s, or pass --%s=%s if that is intended",
		r.variable(), r.text, effect, demand.origin.Name, demand.key(), demand.text, action, r.Name, r.text)
}

func splitByTLS(urls string) (plaintext, secure []string) {
	for u := range strings.SplitSeq(urls, ",") {
		u = strings.TrimSpace(u)
		switch scheme, _, _ := strings.Cut(strings.ToLower(u), ":"); scheme {
		case "https", "unixs":
			secure = append(secure, u)
		case "http", "unix":
			plaintext = append(plaintext, u)
		}
	}
	return plaintext, secure
}
