package options

import (
	"fmt"
	"regexp"
	"strings"
)

// Explain adds a remedy to the error of a start with a configuration file. Package server reports a setting under its
// flag's name, and doesn't know the setting's origin. The result wraps err.
func (s *Set) Explain(err error) error {
	if err == nil || s.fileAlone == nil {
		return err
	}
	message, wrong := err.Error(), s.Config.Check()
	invalid := wrong != nil && strings.Contains(message, wrong.Error())
	var remedies, others, keys []string
	for _, r := range s.rows {
		inFile := s.fileAlone.byName[r.Name]
		// Other errors, such as those about the data directory, have their own remedies.
		atFault := invalid || strings.HasSuffix(r.Name, "-file")
		differs := r.origin.Kind > FromFile && r.value.String() != inFile.value.String()
		overrides := differs && inFile.origin.Kind == FromFile
		switch appears := r.origin.Kind != FromDefault && r.appearsIn(message); {
		case appears && (differs && atFault || overrides && r.origin.Kind == FromEnv): // a flag is deliberate
			remedies = append(remedies, s.overrideRemedy(r, inFile))
		case overrides:
			others = append(others, r.spelling())
		case appears && atFault && r.origin.Kind == FromFile:
			keys = append(keys, r.key())
		}
	}
	switch {
	case len(remedies) > 0 && len(others) > 0: // a service's unit tends to set several variables
		remedies = append(remedies, "the file is also overridden by "+strings.Join(others, ", "))
	case len(remedies) == 0 && len(keys) > 0:
		remedy := fmt.Sprintf("correct %s in %s", strings.Join(keys, " or "), s.File)
		if !strings.Contains(strings.Join(keys, " "), "crl-file") { // without its list, the member admits revoked certificates
			remedy += ", or remove a key that the member doesn't need"
		}
		remedies = append(remedies, remedy)
	}
	separator := "; "
	if strings.Contains(message, "\n") { // the last line may be a command to copy
		separator = "\n"
	}
	for _, remedy := range remedies {
		err = fmt.Errorf("%w%s%s", err, separator, remedy)
	}
	return err
}

// appearsIn reports whether a message has the option's flag, its quoted name or its value, as a whole word.
func (r *row) appearsIn(message string) bool {
	words := "--" + r.Name + `|"` + r.Name + `"`
	if value := strings.ToValidUTF8(r.text, ""); value != "" {
		words += "|" + regexp.QuoteMeta(value)
	}
	return regexp.MustCompile(`(^|[^\w./-])(` + words + `)($|[^\w-])`).MatchString(message)
}

// overrideRemedy describes a flag or variable that etcd would have ignored in favor of the file.
func (s *Set) overrideRemedy(r, inFile *row) string {
	given, other := r.spelling(), r.key()
	if !r.Secret {
		given, other = given+"="+r.text, other+": "+inFile.text
	}
	effect := fmt.Sprintf("overrides %s in %s", other, s.File)
	if inFile.origin.Kind != FromFile {
		effect = "applies in addition to " + s.File
	}
	return fmt.Sprintf("%s %s, unlike in etcd; %s to use the file", given, effect, r.removal())
}
