# These functions stand for the machines of the manual. A machine is the directory machines/ADDRESS, and the test makes
# the manual's absolute paths relative to that directory.

set -E # failures within functions count too
top=$PWD

# ssh [-n] root@ADDRESS COMMAND
ssh() (
	if [ "$1" = -n ]; then shift; exec </dev/null; fi
	machine=${1#root@}
	shift
	cd "$top/machines/$machine" || exit
	PATH=$PWD/usr/bin:$PATH
	unset HOLDFAST_{ENDPOINTS,CONTEXT}
	eval "$*"
)

# scp FILE... root@ADDRESS:PATH. Like scp, cp overwrites a file in place. A package stays a link to its binary.
scp() {
	local to=${*: -1}
	to=${to#root@}
	cp --no-dereference "${@:1:$#-1}" "$top/machines/${to/://}"
}

# apt install [OPTION...] PACKAGE
apt() {
	mkdir -p usr/bin etc/holdfast var/lib/holdfast
	chmod 700 var/lib/holdfast
	ln -sf "$(readlink "${*: -1}")" usr/bin/holdfast
	[ -e etc/holdfast/holdfast.yaml ] || cp "$top/packaged.yaml" etc/holdfast/holdfast.yaml
}

# tar makes the absolute paths in unpacked settings relative to the machine.
tar() {
	command tar "$@" || return
	if [ "$1" = -xC ]; then sed -Ei 's, /(etc|var)/, \1/,; s,=/etc/,=etc/,' etc/holdfast/holdfast.yaml; fi
}

# edit OLD NEW replaces a text of the description.
edit() {
	local text=$(<prod/cluster.yaml)$'\n'
	[[ $text == *"$1"* ]] && printf %s "${text/"$1"/"$2"}" >prod/cluster.yaml
}

hosts() { cut -d' ' -f2 prod/hosts; }

sudo() {
	if [ "$1" = -u ]; then shift 2; fi
	if [ "$2" = doctor ]; then doctor "$@"; else "$@"; fi
}

# doctor fails after any finding, except those about the speed and size of the test's machine.
doctor() {
	local report
	report=$("$@" 2>&1) && return
	echo "$report"
	grep -q 'findings\? to review' <<<"$report" &&
		! grep -E '^(warning|problem) ' <<<"$report" | grep -qvE '^warning +(disk|memory|clock|peer port .* to connect)'
}

running() { [ -e member.pid ] && grep -qs '^State:.[^Z]' "/proc/$(<member.pid)/status"; }

# systemctl VERB [--now] [--no-block] holdfast. As with Type=notify, a start returns when the member serves.
systemctl() {
	local log=$top/$machine.log lines
	if [[ $* == *holdfast-archive ]]; then return 0; fi
	sed -Ei 's, /etc/, etc/,' etc/holdfast/holdfast.yaml # for lines that were copied from the workstation
	if [[ $1 =~ stop|restart|disable ]] && running; then
		kill "$(<member.pid)"
		while running; do sleep 0.05; done
	fi
	if [[ $1 =~ stop|disable ]] || running; then return 0; fi
	touch "$log"
	lines=$(wc -l <"$log")
	holdfast serve --config-file etc/holdfast/holdfast.yaml &>>"$log" </dev/null &
	echo $! >member.pid
	if [[ $* == *--no-block* ]]; then return 0; fi
	until tail -n +$((lines + 1)) "$log" | grep -q 'ready to serve client requests'; do
		running || { echo "the member on $machine has exited <failed>"; return 1; }
		sleep 0.1
	done
}
