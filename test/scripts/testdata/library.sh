#!/usr/bin/env bash
# The files, child processes and scripts of the cases. A link to this file runs the function with the link's name.

# Files

# need NAME copies the files of make_NAME, which runs once for each cluster.
need() {
	if [ ! -d "$TRIAL/$1" ]; then
		mkdir "$TRIAL/$1"
		(cd "$TRIAL/$1"; "make_$1")
	fi
	cp -a "$TRIAL/$1/." .
}

# The examples restore a sole member, as the other cluster has.
make_backup() {
	holdfast export backup.db --endpoints "$OTHER_CLUSTER"
	gzip -k backup.db
}

make_data() {
	need backup
	holdfast import backup.db --name n1 --data-dir var/lib/holdfast
	ln -s var/lib/holdfast n1.etcd
}

set_data_aside() {
	holdfast recover --set-aside var/lib/holdfast
	for dir in var/lib/holdfast/member{,/wal}; do
		[ ! -d $dir/before-recovery ] || mv $dir/before-recovery $dir/set-aside
	done
	holdfast import backup.db --name n1 --data-dir var/lib/holdfast
}

# The archive has a time at which /app/temporary exists. The keys end as they began.
make_archive() {
	holdfast backup --follow var/backups/archive >follower.log 2>&1 &
	until grep -qs 'saved a base' follower.log; do sleep 0.1; done
	holdfast put /app/temporary 1
	await_archived put
	date -u +%FT%T.%3NZ >archived-time
	sleep 2 # the archive's times are intervals, which must not contain that time
	holdfast del /app/temporary
	await_archived delete
	kill $!
	wait $!
}

await_archived() {
	until [[ $(holdfast archive log var/backups/archive --operation "$1") = */app/temporary* ]]; do sleep 0.3; done
}

write_inputs() {
	mkdir -p etc/holdfast etc/etcd store/latest
	printf 'name: n1\ndata-dir: var/lib/holdfast\n' | tee etcd.yaml etc/etcd/etcd.conf.yml >etc/holdfast/holdfast.yaml
	echo secret >app.password
	printf 'MODE=0644\nMOTD="two words"\n' >.env
	printf 'db:\n  host: a\n---\ndb:\n  hosts: [b, c]\n' >application.yml
	echo '[{"key": "app/color", "flags": 0, "value": "cmVk"}]' >consul.json
	printf '{:process 0, :type :%s, :f :write, :value 1}\n' invoke ok >store/latest/history.edn
	printf '{"process": 0, "type": "%s", "f": "write", "value": 1}\n' invoke ok | gzip >run.ndjson.gz
}

# Children of lock, elect, watch, env, register and edit

ready() { echo 'child is ready' >&2; }

job() {
	echo "lock $ETCD_LOCK_KEY at $ETCD_LOCK_REV, $HOLDFAST_WATCH_COUNT keys at $HOLDFAST_WATCH_REVISION"
	[ -t 0 ] || cat
	ready
}

migrate() { job; }
reload() { job; }
report() { job; }
scheduler() { job; }

server() { echo "database $DB_HOST"; }

editor() { echo 'color: red' >"${!#}"; }

# busy is stopped while it waits for its own child.
busy() {
	(ready; exec sleep 600)
	echo 'the script continued'
}

# daemon exits, and leaves a worker.
daemon() {
	(ready; exec sleep 600 2>&1) >/dev/null &
}

ask() {
	[ "$1" = timed ] || printf 'Answer: ' >/dev/tty
	case $1 in
	stdin) read -r answer ;;
	tty) answer=$(head -n 1 /dev/tty) ;;
	silent) read -r -s answer </dev/tty ;;
	stty) { stty -echo; read -r answer; stty echo; } </dev/tty ;;
	polling) until read -t 0; do sleep 0.1; done </dev/tty; read -r answer </dev/tty ;;
	timed) exec timeout --foreground 1h "$0" tty ;; # the terminal stops only the child of timeout
	trapping) trap '' TTIN TTOU; read -r answer </dev/tty ;; # the terminal can't stop such a program
	esac
	echo "the answer is $answer"
	ready
}

# command_once runs the case's command below watch, and then stops watch.
command_once() {
	./command
	echo "exit_$?"
	kill $PPID
}

# Whole scripts

# A client chooses among its endpoints at random, so one deletion could reach the right cluster by chance.
delete_elsewhere() {
	for _ in {1..16}; do
		holdfast --endpoints="$OTHER_CLUSTER" del greeting --endpoints="$CLIENT1"
		echo "exit_$?"
	done
}

# The consumer reads nothing during a burst and the following compaction.
watch_burst() {
	exec 3< <(exec holdfast watch --prefix jobs/ --revision 1)
	holdfast put jobs/first 1 >/dev/null
	read -r -u 3
	for i in {1..40}; do printf '%0250000d' 0 | holdfast put "jobs/$i" >/dev/null; done
	sleep 3 # nothing shows when watch has received the burst
	holdfast compaction "$(holdfast get jobs/40 -o json | grep -oP '"mod_revision":\K\d+')" --physical >/dev/null
	sleep 1
	grep -c -m 40 jobs/ <&3
	kill $!
	holdfast del --prefix jobs/ --max-deletes 41
}

# watch must exit at its next write after the reader has left.
watch_first_line() {
	{ holdfast watch greeting --initial; echo "exit_$?" >code; } | { head -n 1; touch left; } &
	until [ -e left ]; do sleep 0.1; done
	until [ -s code ]; do holdfast put greeting again >/dev/null; done
	cat code
}

# System bundles have expired CAs that nothing uses. The other findings depend on the machine.
doctor_with_bundle() {
	holdfast cert tls --hosts 127.0.0.1 >/dev/null
	cat tls/ca.crt "$TRIAL/expired.crt" >bundle.crt
	export ETCD_LISTEN_CLIENT_URLS=https://$FREE1 ETCD_ADVERTISE_CLIENT_URLS=https://$FREE1
	export ETCD_CERT_FILE=tls/server.crt ETCD_KEY_FILE=tls/server.key HOLDFAST_ENDPOINTS=https://$FREE1
	holdfast serve 2>member.log &
	until grep -qs 'ready to serve' member.log; do sleep 0.1; done
	holdfast doctor --cacert bundle.crt | grep -c unrelated
	kill $!
	wait
}

add_learner() {
	set -a
	eval "$(holdfast member add n4 --learner --peer-urls "http://$FREE2" | grep '^ETCD_')"
	holdfast serve 2>member.log &
	until holdfast member promote n4; do sleep 0.5; done
	kill $!
	wait
}

export_formats() {
	for format in json yaml properties 'json --nested' 'yaml --nested' 'properties --nested'; do
		holdfast kv export /app/ -o $format
		echo "exit_$?"
	done
}

if [ "${BASH_SOURCE[0]}" = "$0" ]; then
	name=${0##*/}
	"${name%.sh}" "$@"
fi
