#!/bin/sh
# Under sudo, build as the user who owns the clone. Files of root's in the build folder would stop
# that user's next make.
#   sh rpcrt/packaging/as_user.sh BUILD COMMAND...
# If the clone isn't that user's, or BUILD is outside it, do nothing: the caller then builds as root.
set -eu

build=$1
shift
[ "$(id -u)" -eq 0 ] && [ "$(stat -c %u .)" = "${SUDO_UID:-}" ] || exit 0
# BUILD may not exist yet, so look at the nearest folder that does.
above=$build
until [ -d "$above" ]; do
    above=$(dirname "$above")
done
case $(cd "$above" && pwd -P)/ in
"$(pwd -P)"/?*) ;;
"$(pwd -P)"/) [ "$above" != "$build" ] || exit 0 ;;
*) exit 0 ;;
esac
# A container may inherit sudo's variables without having the account.
account=$(getent passwd "$SUDO_UID") || exit 0
group=$(echo "$account" | cut -d : -f 4)
HOME=$(echo "$account" | cut -d : -f 6)

# Give back what an earlier `sudo make` has built.
[ ! -d "$build" ] || find "$build/" -user 0 -exec chown -h "$SUDO_UID:$group" {} +
unset TMPDIR TMP # root's may be private
! setpriv --reuid=0 true 2>/dev/null || exec setpriv --reuid="$SUDO_UID" --regid="$group" --init-groups "$@"
# BusyBox's setpriv can't change the user, and small images have none. sudo resets the environment, so
# that goes through a pipe.
sudo -n -u "#$SUDO_UID" true 2>/dev/null || exit 0
# shellcheck disable=SC2016 # the user's shell expands it
export -p | sudo -n -u "#$SUDO_UID" sh -c 'eval "$(cat)" && exec "$@"' sh "$@"
