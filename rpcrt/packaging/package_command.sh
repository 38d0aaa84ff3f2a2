#!/bin/sh
# Print the command that installs some Debian packages on this machine, under the names of
# package_names.txt. Print nothing if the system has none of them.
#   sh rpcrt/packaging/package_command.sh PACKAGE...
#   sh rpcrt/packaging/package_command.sh --manager    print apt-get, dnf, pacman, apk, or nothing
# If the package manager is unknown, print the command of each known one. This runs before anything
# is installed, so it doesn't use awk.
set -eu

have() {
    command -v "$1" >/dev/null
}

# Each of these systems has the others' package managers as packages, so also ask whether one is in use.
manager() {
    if have apt-get && dpkg-query -W dpkg >/dev/null 2>&1; then
        echo apt-get
    elif have pacman && pacman -Q pacman >/dev/null 2>&1; then
        echo pacman
    elif have apk && apk info -e apk-tools >/dev/null 2>&1; then
        echo apk
    elif have dnf; then
        echo dnf
    fi
}

# print_command MANAGER PREFIX
print_command() {
    names=$(while read -r debian fedora arch alpine; do
        case " $packages " in *" $debian "*) ;; *) continue ;; esac
        case $1 in
        apt-get) echo "$debian" ;;
        dnf) echo "$fedora" ;;
        pacman) echo "$arch" ;;
        apk) echo "$alpine" ;;
        esac
    done <"$(dirname "$0")/package_names.txt" | sed '/^-$/d; s/^/ /' | LC_ALL=C sort -u | tr -d '\n')
    [ -n "$names" ] || return 0
    case $1 in
    pacman) verb='-Syu --needed' ;; # Arch supports no installation without an upgrade
    apk) verb=add ;;
    *) verb=install ;;
    esac
    printf '  %s%s %s%s\n' "$2" "$1" "$verb" "$names"
}

found=$(manager)
[ "${1:-}" != --manager ] || exec echo "$found"
packages=$*
if [ -z "$found" ]; then
    print_command apt-get 'Debian:  '
    print_command dnf 'Fedora:  '
    print_command pacman 'Arch:    '
    print_command apk 'Alpine:  '
elif [ "$(id -u)" -eq 0 ]; then
    print_command "$found" ''
elif have doas && ! have sudo; then
    print_command "$found" 'doas '
else
    print_command "$found" 'sudo '
fi
