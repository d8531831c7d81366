package procedures

import (
	"slices"

	"github.com/holdfast-db/holdfast/test/runner"
)

// procedure is a sequence of operator actions. Afterwards, every member that the steps left running should serve.
type procedure struct {
	name    string
	summary string
	source  string // URL of the runbook or report that the steps follow, if any
	steps   func(*runner.Trial)
	// beyondEtcd requires all of Holdfast's members to serve, whatever etcd does.
	beyondEtcd bool
	// exception, if not nil, permits Holdfast to refuse. All members must then serve after the steps of wayOut.
	exception *exception
	wayOut    func(*runner.Trial)
}

var procedures = slices.Concat(networkProcedures, addressProcedures, tlsProcedures, membershipProcedures,
	replacementProcedures, restartProcedures, diskProcedures, restoreProcedures)

// Sources of more than one procedure.
const (
	etcdGuide           = "https://github.com/etcd-io/website/blob/main/content/en/docs/"
	etcdReconfiguration = etcdGuide + "v3.5/op-guide/runtime-configuration.md"
	etcdRecovery        = etcdGuide + "v3.6/op-guide/recovery.md"
	kubernetesGuide     = "https://github.com/kubernetes/website/blob/main/content/en/docs/tasks/administer-cluster/configure-upgrade-etcd.md"
	rke2Guide           = "https://docs.rke2.io/backup_restore"
)
