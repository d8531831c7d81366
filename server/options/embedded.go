package options

import (
	"errors"

	yamlv3 "go.yaml.in/yaml/v3"

	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/server"
)

// ParseFile returns the configuration of a file's content alone, without flags or variables.
func ParseFile(content []byte) (server.Config, error) {
	s := New()
	if err := s.readYAML("the settings", content); err != nil {
		return s.Config, err
	}
	if err := errors.Join(s.addGates(), s.refuse()); err != nil {
		return s.Config, err
	}
	s.finish()
	return s.Config, nil
}

// ParseDocument reads a YAML file that contains settings among other keys, with the checks and the messages of a
// configuration file. The result has the line of each value.
func ParseDocument(content []byte) (*yamlv3.Node, error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	if _, err := parseYAML(text); err != nil {
		return nil, err
	}
	var document yamlv3.Node
	if err := yamlv3.Unmarshal([]byte(text), &document); err != nil {
		return nil, explainYAML(text, err)
	}
	if len(document.Content) == 0 {
		return &document, nil
	}
	return document.Content[0], nil
}
