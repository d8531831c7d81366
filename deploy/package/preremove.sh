#!/bin/sh
# Runs before the files are removed, and stops the member unless the package is being upgraded. dpkg passes "remove";
# rpm passes the number of versions that remain.
set -e

case "$1" in
remove | 0) ;;
*) exit 0 ;;
esac

# The follower stops first, and so fetches the member's last writes.
if [ -d /run/systemd/system ]; then
	systemctl --no-reload disable --now holdfast-archive
	systemctl --no-reload disable --now holdfast
fi
