#!/bin/sh
# Make the Debian tree in which this runs look like another system. run.sh calls it, as root.
#   sh /imitation/imitate.sh SYSTEM
#
#   system        tree        os-release  packages                sh      core tools
#   ubuntu-24.04  Debian 12   its own     apt, no libllhttp-dev   dash    GNU
#   mint-22       Debian 12   its own     the same                dash    GNU
#   ubuntu-26.04  testing     its own     apt                     dash    uutils; date ignores the 3 of %3N
#   fedora        testing     its own     dnf, no Criterion       bash    GNU without awk, find, cmp, setpriv
#   arch          testing     its own     pacman                  bash    GNU without cmp
#   alpine        testing     its own     apk, no Criterion       ash     BusyBox
#
# The user's PATH is /imitation/bin, which has links to the programs that the system would have. A
# link to this script stands in for dnf, pacman or apk. It accepts only that system's names, and
# installs Debian's packages for them. The compiler and all libraries, also the C library, are Debian's.
set -eu
PATH=/usr/sbin:/usr/bin
cd /imitation

# Print the programs of some packages, if they are installed.
programs_of() {
    dpkg -L "$@" 2>/dev/null | sed -nE 's,^(/usr)?/s?bin/,,p' || true
}

# Fill bin/ with links to all programs but those of the packages in `hidden`, and then to `others`.
link_programs() {
    mkdir -p bin
    find bin -mindepth 1 -delete
    ln -s /usr/bin/* bin
    # shellcheck disable=SC2046 # several words
    (cd bin && rm -f $(programs_of $(cat ../hidden)))
    ! grep -qx mawk hidden || rm -f bin/awk bin/nawk
    cp -a --remove-destination others/. bin
    ln -sf "$(cat shell)" /usr/bin/sh
}

install_packages() {
    ln -sf dash /usr/bin/sh
    apt-get -qq update
    DEBIAN_FRONTEND=noninteractive apt-get -qq install --no-install-recommends "$@" >/dev/null
    for package; do
        [ "$package" != gawk ] || sed -i '/^mawk$/d' hidden
        sed -i "/^$package\$/d" hidden
    done
    link_programs
}

# stand_in COLUMN NAME...: install the packages that have these names in a column of the table.
stand_in() {
    column=$1 packages=
    shift
    for name; do
        found=$(awk -v column="$column" -v name="$name" '!/^#/ && $column == name { print $1 }' package_names.txt)
        [ -n "$found" ] || { echo "no package is called $name" >&2 && exit 1; }
        packages="$packages $found"
    done
    # shellcheck disable=SC2086 # several words
    install_packages $packages
    exit
}

case "${0##*/} $*" in
'dnf install '*) shift && stand_in 2 "$@" ;;
'pacman -Syu --needed '*) shift 2 && stand_in 3 "$@" ;;
'apk add '*) shift && stand_in 4 "$@" ;;
'pacman -Q pacman' | 'apk info -e apk-tools') exit ;;
'install '*) install_packages "$@" && exit ;;
'imitate.sh '*) ;;
*) echo "${0##*/}: unknown command: $*" >&2 && exit 2 ;;
esac

# -- the systems ------------------------------------------------------------------------

release() {
    rm /etc/os-release
    printf '%s\n' "$@" >/etc/os-release
    rm -f /etc/debian_version /usr/lib/os-release
}
hide() {
    printf '%s\n' "$@" >>hidden
}
# without_apt MANAGER SHELL
without_apt() {
    echo "$1" >manager
    echo "$2" >shell
    ln -s /imitation/imitate.sh "others/$1"
    hide apt dpkg dpkg-dev
}
# Ubuntu's mirrors have nng's archive, but not Debian's patches.
like_ubuntu() {
    sed -i '/^nng_[^ ]*-[0-9]/d' /home/user/rpcrt/rpcrt/packaging/pins.txt
    # apt installs programs behind this script's back.
    echo 'DPkg::Post-Invoke { "sh /imitation/relink.sh"; };' >/etc/apt/apt.conf.d/90imitation
    # shellcheck disable=SC2016 # that script expands it
    echo 'for file in /usr/bin/*; do [ -L "/imitation/bin/${file##*/}" ] || ln -s "$file" /imitation/bin 2>/dev/null || true; done' >relink.sh
}

use_uutils() {
    install_packages rust-coreutils
    for program in $(programs_of coreutils); do
        [ ! -e "/usr/lib/cargo/bin/coreutils/$program" ] || ln -s "/usr/lib/cargo/bin/coreutils/$program" others
    done
    rm others/date
    cat >others/date <<'END'
#!/bin/sh
for word; do shift; set -- "$@" "$(printf '%s\n' "$word" | sed 's/%[0-9]N/%N/g')"; done
exec /usr/lib/cargo/bin/coreutils/date "$@"
END
    chmod +x others/date
}

use_busybox() {
    install_packages busybox
    hide bash coreutils diffutils findutils grep gzip mawk openssl sed tar util-linux bsdutils
    for program in $(busybox --list); do
        case $program in ar | dpkg* | strings) ;; *) ln -s /usr/bin/busybox "others/$program" ;; esac
    done
    # Alpine's BusyBox has these too, but Debian's doesn't.
    for program in cksum comm flock install split su; do
        [ -e "others/$program" ] || ln -s "/usr/bin/$program" others
    done
}

mkdir others
chmod +x imitate.sh
ln -s imitate.sh install
: >hidden
echo dash >shell
echo apt-get >manager
case $1 in
ubuntu-24.04)
    release ID=ubuntu ID_LIKE=debian VERSION_ID=24.04 VERSION_CODENAME=noble
    like_ubuntu
    ;;
mint-22)
    release ID=linuxmint 'ID_LIKE="ubuntu debian"' VERSION_ID=22 VERSION_CODENAME=wilma UBUNTU_CODENAME=noble
    like_ubuntu
    ;;
ubuntu-26.04)
    use_uutils
    release ID=ubuntu ID_LIKE=debian VERSION_ID=26.04 VERSION_CODENAME=resolute
    like_ubuntu
    ;;
fedora)
    release ID=fedora VERSION_ID=44 'VERSION_CODENAME=""'
    without_apt dnf bash
    hide diffutils findutils mawk openssl util-linux
    ln -s /usr/bin/flock /usr/bin/unshare others
    ;;
arch)
    release ID=arch BUILD_ID=rolling
    without_apt pacman bash
    hide diffutils
    ;;
alpine)
    use_busybox
    release ID=alpine VERSION_ID=3.24.0
    without_apt apk busybox
    ;;
esac
echo 'Defaults secure_path="/usr/local/bin:/imitation/bin:/usr/sbin"' >>/etc/sudoers.d/user
link_programs
