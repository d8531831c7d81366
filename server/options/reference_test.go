package options

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/reference"
)

// TestReference generates docs/reference/configuration.md from the table of options.
func TestReference(t *testing.T) {
	reference.Check(t, "../../docs/reference/configuration.md", configurationPage())
}

const configurationIntroduction = `# Configuration reference

These are the settings of ~holdfast serve~. Each is a flag, an environment variable and a key in the YAML or JSON file
that ~--config-file~ or ~ETCD_CONFIG_FILE~ names. A flag overrides a variable, and a variable overrides the file. The
file's key is the flag's name unless the table gives another key; a dot in a key means nesting.
~holdfast config show --origin~ prints the effective configuration and the source of each value.

A variable with the prefix ~HOLDFAST_DEFAULT_~, such as ~HOLDFAST_DEFAULT_ETCD_DATA_DIR~, replaces a default, so the file
overrides it. The container image sets such variables. A member with TLS settings refuses a plaintext listen URL from such a variable.

A variable can't remove security that the file demands; only a flag can. The start is refused if a variable turns off the file's
~client-cert-auth~, or adds a plaintext URL to listeners for which the file has TLS URLs, or TLS settings and no URL.

Holdfast never repairs the file's text, but refuses [misleading characters](text-files.md#the-configuration-file), such as typographic quotation marks.

Several URLs are one string with commas, also in the file, and each URL needs a scheme and a port. As in etcd, a tilde in a path
is an ordinary character, and doesn't mean the home directory; a path that begins with a directory of that name causes a warning.

etcd lacks the settings of the section [Holdfast](#holdfast). The others are etcd 3.7's, and behave as in etcd unless they are marked:

| Mark | Meaning |
|---|---|
| **Differs** | Holdfast implements the closest equivalent. |
| **No effect** | Accepted so that etcd's configurations work unchanged, but ignored. |
| **Refused** | Any value other than the default is an error. |
`

func configurationPage() string {
	var b strings.Builder
	b.WriteString(reference.Notice + strings.ReplaceAll(configurationIntroduction, "~", "`"))
	group := ""
	for _, r := range New().rows {
		if r.group != group {
			group = r.group
			fmt.Fprintf(&b, "\n## %s\n", group)
			if group == Ours {
				b.WriteString("\nOnly Holdfast has these settings.\n")
			}
			b.WriteString(reference.Header("Flag and variable", "Default", "Description"))
		}
		b.WriteString(reference.Row(settingNames(r), reference.Code(r.shownDefault()), settingDescription(r)))
	}
	writeFormerNames(&b)
	return b.String()
}

func settingNames(r *row) string {
	if r.FileOnly {
		return "file only: " + reference.Code(r.key())
	}
	names := reference.Code("--"+r.Name) + "\n" + reference.Code(r.Env())
	if r.key() != r.Name {
		names += "\nfile: " + reference.Code(r.key())
	}
	return names
}

func settingDescription(r *row) string {
	text := reference.Prose(r.Help)
	if mark := map[Class]string{Adapted: "Differs", Inert: "No effect", Refused: "Refused"}[r.Class]; mark != "" {
		text += fmt.Sprintf(" **%s:** %s.", mark, reference.Prose(r.Why))
	}
	return strings.TrimSpace(text)
}

// writeFormerNames writes one row for all flags that are treated alike.
func writeFormerNames(b *strings.Builder) {
	b.WriteString("\n## Flags of older etcd versions\n\nHoldfast also accepts these flags of etcd 3.6 and earlier.\n")
	b.WriteString(reference.Header("Flags", "Treated as"))
	var treatments []string
	flags := map[string][]string{}
	for _, f := range formerNames() {
		if f.name == "" { // only a key in the file
			continue
		}
		text := treatment(f)
		if flags[text] == nil {
			treatments = append(treatments, text)
		}
		flags[text] = append(flags[text], reference.Code("--"+f.name))
	}
	for _, text := range treatments {
		b.WriteString(reference.Row(strings.Join(flags[text], ", "), text))
	}
}

func treatment(f former) string {
	switch {
	case f.now == "":
		return "**No effect:** " + reference.Prose(f.why) + "."
	case f.now == f.name:
		return "the file's key of the same name"
	case f.name == "experimental-"+f.now:
		return "the same flag without `experimental-`"
	case f.gate != "":
		return reference.Code("--" + f.now + "=" + f.gate + "=…")
	}
	return reference.Code("--" + f.now)
}
