package store

import "github.com/holdfast-db/holdfast/internal/disk"

// Stage is a part of the lab with a score of its own.
type Stage struct {
	Name string
	// Checks begins with a check that needs the stage's feature.
	Checks []Check
}

// Check is one search or measurement.
type Check struct {
	Name, About string
	options
	run func(*checker)
}

type options struct {
	history    bool // GetAt and the effects of Compact are checked
	bounded    bool // the limits on space and on the reads of Open apply
	everyPoint bool // the script is short, so every point is a class
	crashTwice bool // every trial interrupts the recovery too
	deep       bool // the scripts are long lives
	// Outside the lab, a check runs if the contract has the needed faults, unless the check is about costs or groups.
	needs   Faults
	labOnly bool
}

// The workloads that several checks use. The long workloads write more than the limit on space, so any correct engine
// takes checkpoints in them.
var (
	short     = workload{commits: 8, keys: 4, size: 900, restartEvery: 5}
	groups    = workload{commits: 8, keys: 6, size: 600, group: 6, restartEvery: 5}
	tornShort = workload{commits: 24, keys: 4, size: 2500, group: 2, compactEvery: 5, restartEvery: 2, torn: true}
	long      = workload{commits: 130, keys: 8, size: 6000, group: 3, compactEvery: 4, restartEvery: 60}
	tornLong  = workload{commits: 70, keys: 3, size: 16_000, group: 2, compactEvery: 3, restartEvery: 12, torn: true}
	uniform   = workload{commits: 130, keys: 4, size: 3000, group: 2, compactEvery: 1, uniform: true}
	vanishing = workload{commits: 50, keys: 3, size: 24_000, compactEvery: 1, restartEvery: 15, vanishing: true}
	wide      = workload{commits: 70, keys: 60, size: 3000, group: 10, compactEvery: 4}
	tinyItems = workload{commits: 30, keys: 12, size: 30, group: 3, compactEvery: 10, restartEvery: 12}
)

// The long lives. In manyKeys, frequent restarts make a process cheap to repeat. In oneProcess, few keys make the store
// cheap to read, and the process lives long enough to fill a manifest.
var (
	manyKeys   = workload{lifeBytes: 4 << 20, keys: 500, size: 2400, group: 6, compactEvery: 4, restartEvery: 25}
	oneProcess = workload{lifeBytes: 4 << 20, keys: 12, size: 16_000, group: 2, compactEvery: 2}
	// These lives have no crash points.
	auditedLives = []workload{
		{lifeBytes: 5 << 20, keys: 200, size: 2000, group: 6, compactEvery: 3, audited: true},
		{lifeBytes: 6 << 20, keys: 1000, size: 1000, group: 8, compactEvery: 4, restartEvery: 150, audited: true},
		{lifeBytes: 8 << 20, keys: 300, size: 8000, group: 2, compactEvery: 3, restartEvery: 150, audited: true},
		{lifeBytes: 4 << 20, keys: 3000, size: 40, keyPadding: 150, group: 20, compactEvery: 4, restartEvery: 100, audited: true},
	}
)

// Stages lists the stages in order.
var Stages = []Stage{
	{"log", []Check{
		{"restarts", "Puts and deletions, with restarts between the calls.", options{},
			search(plain).each(short, workload{commits: 300, keys: 30, size: 200, restartEvery: 40})},
		{"sizes", "Unusual keys, a write with many changes, and values of hundreds of sizes, from empty to the largest.", options{}, sizes},
		{"power-cuts", "A crash at every disk operation of short runs, from the first `Open` on; then more writes and crashes.", options{everyPoint: true},
			search(crashes).each(short, workload{commits: 6, keys: 3, size: 20})},
		{"torn-writes", "A write has one bad sector, or ends at each of its first and last bytes. Another write follows.", options{needs: TornWrites},
			search(tears).each(workload{commits: 3, keys: 3, size: 20}, workload{commits: 4, keys: 3, size: 2000})},
		{"recovery-cuts", "Up to three more crashes during each recovery.", options{crashTwice: true},
			search(crashes).each(short, workload{commits: 12, keys: 4, size: 5000, restartEvery: 3, torn: true})},
		{"large-writes", "Crashes during writes of many blocks.", options{needs: TornWrites}, largeWrites},
		{"nested-records", "Torn writes whose values contain your engine's records.", options{needs: TornWrites}, nestedRecords},
		{"many-crashes", "Up to several hundred crashes of one store.", options{},
			search(lifetime).each(workload{commits: 300, keys: 10, size: 60, restartEvery: 1, torn: true})},
	}},
	{"group-commit", []Check{
		{"syncs-per-write", "The syncs per write at five rates, beside Holdfast's WAL.", options{labOnly: true}, syncsPerWrite},
		{"latency", "The mean latency at the same rates.", options{labOnly: true}, latency},
		{"torn-groups", "A crash at every disk operation of groups. New writes then have the sizes of the lost writes.", options{everyPoint: true, labOnly: true},
			search(crashes).each(groups, workload{commits: 4, keys: 9, size: 400, group: 5, uniform: true})},
		{"large-groups", "A group of 5 MiB, a group of 66,000 changes, and crashes during large groups.", options{labOnly: true}, largeGroups},
	}},
	{"checkpoints", []Check{
		{"bounded-space", "The limits, while a few keys are overwritten with large and with small values.", options{bounded: true, labOnly: true},
			search(plain).each(workload{commits: 600, keys: 6, size: 6000, group: 3, compactEvery: 2}, workload{commits: 1500, keys: 10, size: 10, compactEvery: 20, restartEvery: 700})},
		{"bounded-restart", "The limits, with frequent restarts.", options{bounded: true, labOnly: true},
			search(plain).each(workload{commits: 800, keys: 4, size: 2000, group: 3, compactEvery: 2, restartEvery: 8})},
		{"idle-restarts", "The limits, during 400 restarts with at most one write between them.", options{bounded: true, labOnly: true}, idleRestarts},
		{"deleted-keys", "The limits, after the store shrinks and thousands of keys come and go.", options{bounded: true, labOnly: true}, deletedKeys},
		{"large-store", "Checkpoints of 5,000 keys and the largest value.", options{bounded: true}, largeStore},
		{"checkpoint-cuts", "Crashes during checkpoints; then more writes, checkpoints and crashes.", options{}, search(crashes).each(long)},
		{"reused-space", "The same with records of one size, and with a store whose keys are all deleted.", options{}, search(crashes).each(uniform, vanishing)},
		{"large-checkpoints", "The same with more keys.", options{}, search(crashes).each(wide)},
		{"leftovers", "The limits, while crashes interrupt many checkpoints and recoveries of one store.", options{bounded: true, labOnly: true},
			search(lifetime).each(workload{commits: 1000, keys: 2, size: 20_000, compactEvery: 1, restartEvery: 50, torn: true, uniform: true})},
		{"long-life", "The limits, while up to 3,000 keys get megabytes of changes in ranges. Cold keys are deleted, and must stay deleted.", options{deep: true, bounded: true},
			search(lives).each(auditedLives...)},
		{"long-life-cuts", "Crashes in such a life, at each class of disk operations.", options{deep: true}, search(lateCrashes).each(manyKeys)},
		{"long-process-cuts", "The same for a process that writes megabytes without a restart.", options{deep: true}, search(lateCrashes).times(0.5).each(oneProcess)},
		{"long-life-crashes", "The life goes on after crashes that interrupt its checkpoints.", options{deep: true}, search(lifetime).times(1.5).each(manyKeys)},
	}},
	{"versions", []Check{
		{"past-reads", "Reads at past and future revisions, across restarts.", options{history: true},
			search(plain).each(groups, workload{commits: 200, keys: 12, size: 2000, group: 3, restartEvery: 30})},
		{"compactions", "Compactions at current, past, compacted and future revisions, under the limits of stage 3.", options{history: true, bounded: true},
			search(plain).each(workload{commits: 200, keys: 5, size: 30, group: 2, compactEvery: 2, restartEvery: 4}, vanishing,
				workload{commits: 500, keys: 12, size: 4000, group: 3, compactEvery: 3, restartEvery: 25},
				workload{commits: 1200, keys: 3, size: 500, compactEvery: 1, vanishing: true})},
		{"long-history", "68,000 revisions of a few keys.", options{history: true}, longHistory},
		{"compaction-cuts", "Crashes during and after compactions.", options{history: true},
			search(crashes).each(workload{commits: 20, keys: 4, size: 200, group: 3, compactEvery: 2, restartEvery: 8})},
		{"history-cuts", "Crashes during checkpoints that contain old versions and deletions.", options{history: true}, search(crashes).each(long, vanishing)},
		{"long-life-history", "Reads at past revisions in a long life, in which compactions lag or pause.", options{deep: true, history: true},
			search(lives).each(auditedLives[:2]...)},
		{"old-history-cuts", "Crashes in a long life with old versions.", options{deep: true, history: true}, search(lateCrashes).times(0.5).each(oneProcess)},
	}},
	{"bad-disks", []Check{
		{"failed-syncs", "The sync of a file fails. More calls follow, and then a kill or a power cut.", options{needs: FailedOperations}, diskErrors(disk.OpSync).each(tornShort, tornLong)},
		{"failed-writes", "The same for a write, which may be partial, a truncation or an allocation.", options{needs: FailedOperations},
			diskErrors(disk.OpWrite, disk.OpTruncate, disk.OpAllocate).each(tornShort, tornLong)},
		{"failed-names", "The same for creating, renaming, removing, and the sync of a directory.", options{needs: FailedOperations},
			diskErrors(disk.OpCreate, disk.OpRename, disk.OpRemove, disk.OpMkdir, disk.OpSyncDir).each(tornLong)},
		{"failed-reads", "The same for opening, listing and reading.", options{needs: FailedOperations}, diskErrors(disk.OpOpen, disk.OpList, disk.OpRead).times(0.5).each(tornShort, tornLong)},
		{"failed-compactions", "Failed writes and syncs, with reads at past revisions.", options{history: true, needs: FailedOperations},
			diskErrors(disk.OpWrite, disk.OpSync, disk.OpSyncDir, disk.OpRename).times(0.5).each(workload{commits: 16, keys: 4, size: 200, group: 3, compactEvery: 1, restartEvery: 4})},
		{"failed-recoveries", "Each operation of an `Open` fails, after a kill or a failed sync. A write and a power cut follow.", options{everyPoint: true, needs: FailedOperations}, failedRecoveries},
		{"damaged-log", "One sector of a young store is damaged before a restart.", options{needs: DamagedSectors},
			damages(false).each(tinyItems, groups, workload{commits: 12, keys: 9, size: 100, uniform: true},
				workload{commits: 4, keys: 4, size: 18_000, uniform: true}, workload{commits: 4, keys: 4, size: 70_000, uniform: true})},
		{"damaged-checkpoint", "The same after checkpoints, in each file.", options{needs: DamagedSectors}, damages(false).each(long, uniform)},
		{"damaged-history", "The same, with reads at past revisions.", options{history: true, needs: DamagedSectors}, damages(false).each(tinyItems, long)},
		{"damaged-headers", "A flipped bit in each of the first and last bytes of the files and of their last writes.", options{needs: DamagedSectors}, damagedHeaders},
		{"damaged-in-use", "A sector is damaged while the engine runs. Reads, checkpoints and a restart follow.", options{needs: DamagedSectors}, damages(true).each(groups, long)},
		{"large-faults", "Failed syncs and damaged sectors of the largest value.", options{needs: FailedOperations | DamagedSectors}, largeFaults},
		{"misplaced-sectors", "A sector gets the content of a similar sector, such as another version of the same record, page or file.", options{needs: DamagedSectors}, misplacedSectors},
		{"long-life-errors", "Each class of disk operations fails in a long life with many keys.", options{deep: true, needs: FailedOperations}, search(lateErrors).each(manyKeys)},
		{"long-process-errors", "The same for a process that writes megabytes without a restart.", options{deep: true, needs: FailedOperations}, search(lateErrors).each(oneProcess)},
		{"long-life-damage", "One sector of a large store is damaged. Writes continue until the file is replaced.", options{deep: true, needs: DamagedSectors},
			search(lateDamage).times(2).each(manyKeys)},
	}},
}
