package options

import (
	"fmt"

	yamlv3 "go.yaml.in/yaml/v3"
)

// expandedBytesMax limits a configuration file after each alias is replaced by its value.
const expandedBytesMax = 2 << 20

// checkAliases measures the file as a tree of nodes, because the other parsers copy the value of each alias.
func checkAliases(text string) error {
	var root yamlv3.Node
	_ = yamlv3.Unmarshal([]byte(text), &root) // toJSON explains a syntax error
	if expandedBytes(&root, map[*yamlv3.Node]int{}) > expandedBytesMax {
		return fmt.Errorf("the aliases expand the file to more than %d MiB: use fewer aliases", expandedBytesMax>>20)
	}
	return nil
}

// expandedBytes returns the size of a node, or a number above the limit. anchors has the sizes of the earlier nodes.
func expandedBytes(n *yamlv3.Node, anchors map[*yamlv3.Node]int) int {
	size := 1 + len(n.Value) + anchors[n.Alias]
	for _, child := range n.Content {
		size = min(size+expandedBytes(child, anchors), expandedBytesMax+1)
	}
	if n.Anchor != "" {
		anchors[n] = size
	}
	return size
}
