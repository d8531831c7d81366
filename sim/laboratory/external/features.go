package external

import "github.com/holdfast-db/holdfast/sim/consensus"

// withFeatures returns a Node that has the optional methods of the program, and no others.
func withFeatures(n *node) consensus.Node {
	initials := ""
	for _, feature := range []string{"view", "campaign", "snapshot", "read"} {
		if n.program.hello.has(feature) {
			initials += feature[:1]
		}
	}
	v, c, s, r := viewer{n}, campaigner{n}, snapshotter{n}, reader{n}
	switch initials {
	case "v":
		return nodeV{n, v}
	case "c":
		return nodeC{n, c}
	case "vc":
		return nodeVC{n, v, c}
	case "s":
		return nodeS{n, s}
	case "vs":
		return nodeVS{n, v, s}
	case "cs":
		return nodeCS{n, c, s}
	case "vcs":
		return nodeVCS{n, v, c, s}
	case "r":
		return nodeR{n, r}
	case "vr":
		return nodeVR{n, v, r}
	case "cr":
		return nodeCR{n, c, r}
	case "vcr":
		return nodeVCR{n, v, c, r}
	case "sr":
		return nodeSR{n, s, r}
	case "vsr":
		return nodeVSR{n, v, s, r}
	case "csr":
		return nodeCSR{n, c, s, r}
	case "vcsr":
		return nodeVCSR{n, v, c, s, r}
	}
	return n
}

// The simulator finds optional methods by type assertions, so each combination needs a type.
type (
	nodeV struct {
		*node
		viewer
	}
	nodeC struct {
		*node
		campaigner
	}
	nodeVC struct {
		*node
		viewer
		campaigner
	}
	nodeS struct {
		*node
		snapshotter
	}
	nodeVS struct {
		*node
		viewer
		snapshotter
	}
	nodeCS struct {
		*node
		campaigner
		snapshotter
	}
	nodeVCS struct {
		*node
		viewer
		campaigner
		snapshotter
	}
	nodeR struct {
		*node
		reader
	}
	nodeVR struct {
		*node
		viewer
		reader
	}
	nodeCR struct {
		*node
		campaigner
		reader
	}
	nodeVCR struct {
		*node
		viewer
		campaigner
		reader
	}
	nodeSR struct {
		*node
		snapshotter
		reader
	}
	nodeVSR struct {
		*node
		viewer
		snapshotter
		reader
	}
	nodeCSR struct {
		*node
		campaigner
		snapshotter
		reader
	}
	nodeVCSR struct {
		*node
		viewer
		campaigner
		snapshotter
		reader
	}
)
