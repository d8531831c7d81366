#!/bin/sh
# Runs after the files are installed. dpkg passes "configure"; rpm passes the number of installed versions. The script
# creates the service user and the data directory. It never starts or restarts the service.
set -e

case "$1" in
configure | [1-9]) ;;
*) exit 0 ;;
esac

if ! getent group holdfast >/dev/null; then
	groupadd --system holdfast
fi
if ! getent passwd holdfast >/dev/null; then
	useradd --system --gid holdfast --home-dir /var/lib/holdfast --no-create-home --shell /usr/sbin/nologin holdfast
fi
if [ ! -e /var/lib/holdfast ]; then # for "holdfast import" before the first start
	install -d -m 0700 -o holdfast -g holdfast /var/lib/holdfast
fi

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	if systemctl --quiet is-active holdfast-archive; then
		echo "holdfast: the running backup follower still uses the previous version."
		echo "Restart it: systemctl restart holdfast-archive"
	fi
	if systemctl --quiet is-active holdfast; then
		echo "holdfast: the running member still uses the previous version. Once the other members"
		echo "are healthy, restart it: systemctl restart holdfast"
		exit 0
	fi
fi
echo "holdfast: the service was not started. Review /etc/holdfast/holdfast.yaml, then run: systemctl enable --now holdfast"
echo "For a cluster, first install the files of \"holdfast init\": a member that starts alone forms a cluster of its own."
