#!/bin/sh
# Under sudo, build as the user who owns the clone. Files of root's in the build folder would stop
# that user's next make.
#   sh rpcrt/packaging/as_user.sh BUILD COMMAND...
# If the clone isn't that user's, or BUILD is outside it, do nothing: the caller then builds as root.
set -eu

build=$(realpath -m "$1")
shift
if [ "$(id -u)" -ne 0 ] || [ "$(stat -c %u .)" != "${SUDO_UID:-}" ] || ! command -v setpriv >/dev/null; then
    exit 0
fi
case $build in
"$(pwd -P)"/*) ;;
*) exit 0 ;;
esac
# A container may inherit sudo's variables without having the account.
account=$(getent passwd "$SUDO_UID") || exit 0
group=$(echo "$account" | cut -d : -f 4)
HOME=$(echo "$account" | cut -d : -f 6)

# Give back what an earlier `sudo make` has built.
[ ! -d "$build" ] || chown -R -h --from=0 "$SUDO_UID:$group" "$build"
unset TMPDIR TMP # root's may be private
exec setpriv --reuid="$SUDO_UID" --regid="$group" --init-groups "$@"
