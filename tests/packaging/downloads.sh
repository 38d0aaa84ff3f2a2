#!/bin/sh
# Check where the build gets nng and llhttp, and what it installs. The scripts run from a copy, whose
# pins name made-up archives on loopback. apt gets a configuration of its own, with repositories there.
#   sh tests/packaging/downloads.sh
set -eu
top=$(cd "$(dirname "$0")/../.." && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
unset NNG_SOURCE LLHTTP_SOURCE PACKAGES DOWNLOAD_TIMEOUT BUILD http_proxy https_proxy all_proxy no_proxy \
    HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY
pins=rpcrt/packaging/pins.txt

fail() {
    tail -n 30 out
    echo "FAIL  $claim: $*"
    exit 1
}
says() {
    grep -qE -e "$1" out || fail "no line is like '$1'"
}
lacks() {
    ! grep -qE -e "$1" out || fail "a line is like '$1'"
}
works() {
    "$@" >out 2>&1 || fail "$* fails"
}
refused() {
    ! "$@" >out 2>&1 || fail "$* succeeds"
}
# asked PATTERN: the server has seen such a request. never_asked is the opposite.
asked() {
    grep -qE -e "$1" requests || fail "nobody asked for $1"
}
never_asked() {
    ! grep -E -e "$1" requests >out || fail "somebody asked for $1"
}
begin() {
    claim=$1
    rm -rf src
    : >requests
}
nng() {
    env "$@" sh rpcrt/native/nng/source.sh src
}
llhttp() {
    env "$@" sh rpcrt/http/llhttp.sh src
}

claim='fetching.md shows the pins'
: >out
grep https: "$top/$pins" | while read -r _ sum url; do
    grep -A 1 -xF "  URL $url" "$top/rpcrt/docs/fetching.md" | grep -qF "SHA256=$sum)" || fail "not $url"
done

# -- made-up sources and mirrors ----------------------------------------------------------

(cd "$top" && cp --parents .ci/install .ci/quietly.sh rpcrt/packaging/download.sh rpcrt/packaging/package_* \
    rpcrt/native/nng/*.sh rpcrt/http/llhttp.sh "$dir")
mkdir served made
mkfifo pipe
/usr/bin/python3 -B "$top/tests/packaging/mirror.py" served requests >pipe &
read -r url <pipe

# source_package MAJOR MINOR PATCH: make nng's archive, and a source package that patches it.
source_package() (
    version=$1.$2.$3
    cd made
    mkdir -p "nng-$version/include/nng" "nng-$version/src"
    printf '#define NNG_%s_VERSION %s\n' MAJOR "$1" MINOR "$2" PATCH "$3" >"nng-$version/include/nng/nng.h"
    echo released >"nng-$version/src/kind"
    tar -czf "nng_$version.orig.tar.gz" "nng-$version"
    cd "nng-$version"
    mkdir -p debian/source debian/patches
    echo '3.0 (quilt)' >debian/source/format
    printf 'Source: nng\nMaintainer: nobody <nobody@localhost>\n\nPackage: libnng\nArchitecture: any\n' >debian/control
    printf 'nng (%s-2) unstable; urgency=low\n\n  * None.\n\n -- nobody <nobody@localhost>  %s\n' \
        "$version" "$(date -R)" >debian/changelog
    printf -- '--- a/src/kind\n+++ b/src/kind\n@@ -1 +1 @@\n-released\n+patched\n' >debian/patches/kind
    echo kind >debian/patches/series
    cd ..
    dpkg-source -b "nng-$version"
) >out 2>&1
# binary_package NAME FILE...
binary_package() (
    tree=made/$1
    mkdir -p "$tree/DEBIAN"
    printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: nobody <nobody@localhost>\nDescription: none\n' \
        "$1" >"$tree/DEBIAN/control"
    shift
    for file; do
        install -D /dev/null "$tree/$file"
    done
    dpkg-deb -b "$tree" "$tree.deb"
    rm -r "$tree"
) >out 2>&1
# repository NAME COMPONENT FILE...: serve a repository with these files, and make it apt's only one.
# Its suite is not the machine's release.
repository() {
    name=$1 component=$2
    shift 2
    rm -rf served/debian served/ubuntu apt
    lists=dists/some-day/$component
    mkdir -p "served/$name/pool/$component/n/nng" "served/$name/$lists/source" "served/$name/$lists/binary-all" \
        apt/parts apt/lists/partial apt/cache/archives/partial
    [ $# -eq 0 ] || cp "$@" "served/$name/pool/$component/n/nng"
    (cd "served/$name" && dpkg-scansources pool >"$lists/source/Sources" &&
        dpkg-scanpackages pool >"$lists/binary-all/Packages") 2>out
    echo "deb [trusted=yes arch=all] $url/$name some-day $component" >apt/sources.list
}
cat >apt.conf <<END
Dir::Etc::sourcelist "$dir/apt/sources.list";
Dir::Etc::sourceparts "$dir/apt/parts";
Dir::Etc::parts "$dir/apt/parts";
Dir::Etc::main "/dev/null";
Dir::State::lists "$dir/apt/lists";
Dir::State::status "/dev/null";
Dir::Cache "$dir/apt/cache";
APT::Sandbox::User "$(id -un)";
END
export APT_CONFIG="$dir/apt.conf"

# pin URL: write the pins, with the publishers' archives below this URL.
pin() {
    for file in made/nng_1.5.2* made/llhttp.tar.gz; do
        echo "${file#*/} $(sha256sum <"$file" | cut -d ' ' -f 1) $1/${file#*/}"
    done >"$pins"
}
has_nng() {
    [ "$(cat src/tree/src/kind)" = "$1" ] || fail "the source is not the $1 one"
}

claim='the fixtures'
source_package 1 5 2 || fail 'no source package'
source_package 1 10 1 || fail 'no source package'
mkdir -p made/llhttp-9/src made/llhttp-9/include served/publisher
(cd made/llhttp-9 && touch src/api.c src/http.c src/llhttp.c include/llhttp.h LICENSE)
tar -czf made/llhttp.tar.gz -C made llhttp-9
cp made/nng_1.5.2.orig.tar.gz made/llhttp.tar.gz served/publisher
pin "$url/moved/publisher"
# A PATH without apt and dpkg.
mkdir no-apt
for name in cat chmod cmake cp cut dirname env grep gzip id mkdir mktemp mv paste rm sed sh sha256sum tail tar; do
    ln -s "$(command -v "$name")" no-apt
done
no_apt=PATH=$dir/no-apt

# -- nng --------------------------------------------------------------------------------

begin 'a source that the user names comes first'
repository debian main made/nng_*
works nng NNG_SOURCE=made/nng_1.10.1.orig.tar.gz
says '^nng: took 1\.10\.1 from NNG_SOURCE='
says '^nng: warning: .*only 1\.5\.2 is tested'
never_asked .

begin "any Debian gets Debian 12's package, and not the nng of its own release"
works nng
says "^nng: took 1\\.5\\.2 from Debian 12's source package"
lacks warning
has_nng patched
never_asked 'publisher|1\.10'

claim='a download is used again, also with PACKAGES=no'
: >requests
rm -r src/tree
works nng PACKAGES=no
has_nng patched
never_asked .

claim='a download that has changed is not unpacked'
rm -r src/tree
cp made/nng_1.10.1.orig.tar.gz src/download/nng_1.5.2.orig.tar.gz
refused nng PACKAGES=no
says "doesn't have the pinned SHA-256"
[ ! -e src/tree ] || fail 'there is a tree'

begin "Debian's patches are asked for again after a failure"
mv served/debian/pool/main/n/nng/nng_1.5.2-2.dsc .
works nng
has_nng released
mv nng_1.5.2-2.dsc served/debian/pool/main/n/nng
works nng
has_nng patched

begin "apt's list can't overrule a pin"
sed -i 's/^\(nng_1.5.2.orig.tar.gz \)./\1x/' "$pins"
repository debian main made/nng_1.5.2*
refused nng
[ ! -e src/tree ] || fail 'there is a tree'
pin "$url/moved/publisher"

begin "Ubuntu gets the pinned archive from its mirror"
repository ubuntu universe made/nng_1.5.2.orig.tar.gz made/nng_1.10.1*
works nng
says '^nng: took 1\.5\.2 from the pinned archive'
has_nng released
never_asked 'publisher|1\.10'

begin 'a mirror with other bytes is passed over for the publisher'
cp made/nng_1.10.1.orig.tar.gz served/ubuntu/pool/universe/n/nng/nng_1.5.2.orig.tar.gz
works nng
says 'was thrown away: its SHA-256 is'
has_nng released
asked '^/publisher/nng'

begin 'without apt, the source comes from the publisher, through the proxy'
pin http://publisher.invalid/publisher
works nng "$no_apt" http_proxy="$url"
has_nng released
asked '^http://publisher\.invalid/publisher/nng'

begin 'an archive with another sum is not unpacked'
pin "$url/publisher"
sed -i 's/^\(nng_1.5.2.orig.tar.gz \)./\1x/' "$pins"
refused nng "$no_apt"
says 'was thrown away'
says 'NNG_SOURCE=.*NNG=system'
[ -e src/none ] || fail "make demo wouldn't fall back to NNG=system"
[ -z "$(find src -name 'nng*')" ] || fail 'something of it is left'

begin 'a download has a time limit'
pin "$url/drip"
refused nng "$no_apt" DOWNLOAD_TIMEOUT=1
says 'failed: no result in 1 s \(DOWNLOAD_TIMEOUT\)'
refused env DOWNLOAD_TIMEOUT=1 sh rpcrt/packaging/download.sh src nng_1.5.2.orig.tar.gz "$url/drip"
says 'failed: no result in 1 s \(DOWNLOAD_TIMEOUT\)'
refused nng "$no_apt" DOWNLOAD_TIMEOUT=1m
says 'DOWNLOAD_TIMEOUT=1m: expected a number'
echo "deb [trusted=yes] $url/drip some-day main" >apt/sources.list
refused timeout 100 env DOWNLOAD_TIMEOUT=1 sh rpcrt/native/nng/source.sh src
says "can't download its source"
refused timeout 100 env DOWNLOAD_TIMEOUT=1 sh rpcrt/http/llhttp.sh src
says "can't get its source"

begin "if the downloads fail, the distribution's own nng is taken, with a warning"
pin "$url/absent"
repository debian main made/nng_1.10.1*
# Other people's repositories, in both formats, have no sources.
echo "deb [trusted=yes] $url/other some-day main" >apt/parts/other.list
printf 'Types: deb\nURIs: %s/another\nSuites: some-day\nComponents: main\n' "$url" >apt/parts/another.sources
works nng
says 'nng_1\.5\.2\.orig\.tar\.gz failed: (HTTP status )?404'
says "^nng: took 1\\.10\\.1 from the distribution's source package"
says '^nng: warning: '

claim='an earlier tree is the last resort'
rm -r src/download
works nng "$no_apt"
says '^nng: took 1\.10\.1 from an earlier build'

begin 'PACKAGES=no downloads nothing'
pin "$url/publisher"
refused nng PACKAGES=no
refused llhttp PACKAGES=no
never_asked .

# -- llhttp -----------------------------------------------------------------------------

begin 'a packaged llhttp comes before the pinned archive'
binary_package node-llhttp usr/share/llhttp/llhttp.c usr/share/llhttp/api.c usr/share/llhttp/http.c \
    usr/share/include/llhttp/llhttp.h
repository debian main made/node-llhttp.deb
works llhttp
says '^llhttp: took the package node-llhttp'
never_asked publisher

begin 'a package without C files is passed over'
binary_package node-llhttp usr/share/nodejs/llhttp/index.js
repository debian main made/node-llhttp.deb
works llhttp
says '^llhttp: took the pinned archive'
[ -f src/usr/share/llhttp/llhttp.c ] || fail 'it is not unpacked'

begin "llhttp's archive is checked too"
echo >>served/publisher/llhttp.tar.gz
refused llhttp "$no_apt"
says 'was thrown away'
[ ! -e src/usr ] || fail 'it is unpacked'

# -- packages ---------------------------------------------------------------------------

# This stand-in records the command instead of installing, and this sudo allows everything.
echo 'echo "$*" >>installs' >.ci/without-servers
mkdir stubs
# shellcheck disable=SC2016 # the stand-in expands it
printf '#!/bin/sh\nshift\n[ "$1" = -v ] || exec "$@"\n' >stubs/sudo
chmod +x stubs/sudo
PATH=$dir/stubs:$PATH
printf '%s\n' '#: all' 'made-up-here' 'made-up-nowhere' 'made-up-extra optional' '#: all few' 'make' \
    'made-up-rare optional' >.ci/packages
binary_package made-up-here
binary_package made-up-extra

begin 'apt is asked only for packages that it has, even if one repository is broken'
repository debian main made/made-up-*.deb
echo "deb [trusted=yes] $url/absent some-day main" >apt/parts/broken.list
works sh .ci/install all
says "going on without these, which apt doesn't have: made-up-nowhere$"
mv installs out
says 'install --no-install-recommends made-up-here made-up-extra$'

begin 'an optional package that apt lacks causes no update'
rm -r build
works sh .ci/install few
lacks .
never_asked .

begin 'nor does one that a file replaces, even without lists'
rm -r build apt/lists/*_*
sed -i "s|rare optional|& $dir/apt.conf|" .ci/packages
works sh .ci/install few
lacks .
never_asked .

echo 'downloads: the sources come in the right order, and only with the right sums'
