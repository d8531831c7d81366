package sick

import "slices"

// exception permits symptoms that a killed member doesn't cause. README.md has the same table, with the reasons.
type exception struct{ states, ways, kinds []string }

var libraries = []string{"client/v3", "jetcd"}

var exceptions = []exception{
	{[]string{"memory-full"}, []string{"client/v3", "jetcd", "gateway", "grpc-proxy", "balancer"}, []string{puts}},
	{[]string{"cut-off", "catching-up-after-partition"}, libraries, kinds},
}

func excepted(state, way, kind string) bool {
	return slices.ContainsFunc(exceptions, func(e exception) bool {
		return slices.Contains(e.states, state) && slices.Contains(e.ways, way) && slices.Contains(e.kinds, kind)
	})
}
