package reason

// StartFounders is the next step for [AwaitingFounders].
const StartFounders = "start the missing members; if they are running, check that this member can reach their peer URLs, " +
	"and that each has --initial-cluster-state=new and an empty data directory. " +
	"If this member had data, stop it and mount its volume. " +
	"To found a new cluster before the missing members start, restart a majority with --bootstrap-expect=N, where N is their number. " +
	"If the missing members will never start, stop all others, and start them with a shorter --initial-cluster"

// AlignFounders is the next step for [FoundersDiffer].
const AlignFounders = "correct the named setting on the member where it is wrong, and restart that member with the same data directory. " +
	"All founders need the same --initial-cluster and --initial-cluster-token, and --initial-cluster-state=new"
