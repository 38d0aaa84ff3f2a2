#!/bin/sh
# Make Debian packages from a finished release build.
#   sh .ci/debian/build.sh BUILD VERSION ABI
# BUILD is the folder with the release build; packages go to BUILD/deb/. The time of the last
# commit is appended to VERSION, so that apt treats the packages of a later commit as newer.
# The author of that commit becomes the maintainer.
set -eu

TOP=$(cd "$(dirname "$0")/../.." && pwd)
BUILD=$1 # not made absolute: the path is in the compiler's flags, and a change would rebuild
version=$2
abi=$3
export TOP BUILD

of_commit() {
    TZ=UTC git -C "$TOP" log -1 --date="format-local:$1" --format="$2"
}
maintainer=$(of_commit '' '%an <%ae>')
version=$version+git$(of_commit '%Y%m%d%H%M%S' %cd)

mkdir -p "$BUILD"
out=$(cd "$BUILD" && pwd)/deb
rm -rf "$out"
mkdir -p "$out/rpcrt"
cp -r "$TOP/.ci/debian" "$out/rpcrt/debian"
cd "$out/rpcrt"
sed -i -e "s|@MAINTAINER@|$maintainer|; s|@AUTHOR@|${maintainer% <*}|; s|@YEAR@|$(of_commit %Y %cd)|" \
    -e "s|@ABI@|$abi|" debian/control debian/copyright debian/rules
cat >debian/changelog <<END
rpcrt ($version) unstable; urgency=medium

  * $(of_commit '' %s)

 -- $maintainer  $(of_commit '%a, %d %b %Y %H:%M:%S +0000' %cd)
END
for daemon in kvd paymentd petstored; do
    for unit in "$TOP/services/systemd/$daemon".*; do
        [ ! -e "$unit" ] || cp "$unit" debian/
    done
    [ ! -e "debian/$daemon.socket" ] || cp debian/socket.prerm "debian/$daemon.prerm"
    # Each package creates all the users, because a daemon may belong to another daemon's group.
    users=$TOP/services/systemd/rpcrt.sysusers
    [ ! -e "$users" ] || cp "$users" "debian/$daemon.sysusers"
done

# By default, make no packages of debug symbols. The files in BUILD/release/ have the symbols.
export DEB_BUILD_OPTIONS="${DEB_BUILD_OPTIONS-noautodbgsym}"
# Pass the build's own flags to debian/rules. With dpkg's flags, everything would be rebuilt.
export BUILT_EPOCH="${SOURCE_DATE_EPOCH:-}" BUILT_CPPFLAGS="${CPPFLAGS:-}"
export BUILT_CFLAGS="${CFLAGS:-}" BUILT_LDFLAGS="${LDFLAGS:-}"
echo "Making Debian packages of it, which can take minutes; $out/log has all that is done"
sh "$TOP/.ci/quietly.sh" "$out/log" dpkg-buildpackage -us -uc -b
ls "$out"/*.deb
