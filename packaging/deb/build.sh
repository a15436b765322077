#!/bin/sh
# Usage: build.sh BINARY ARCHITECTURE HOST_BINARY DIRECTORY [DPKG_DEB_FLAG...]
# Builds the Debian package of BINARY in DIRECTORY. HOST_BINARY is the same release for this host,
# and prints the version and the completions. DEBFULLNAME and DEBEMAIL set the maintainer.
# BINARY.notices.txt must be next to BINARY, where `make` writes it.
set -eu
umask 022
binary=$1
architecture=$2
host_binary=$(realpath "$3")
directory=$4
shift 4
if [ ! -f "$binary.notices.txt" ]; then
  echo "$binary.notices.txt is missing; copy it from where make built the binary" >&2
  exit 1
fi
here=$(dirname "$0")
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
version=$("$host_binary" version | sed -n 's/^kvorum version: //p')
maintainer="${DEBFULLNAME:-kvorum} <${DEBEMAIL:-kvorum@localhost}>"
doc=$root/usr/share/doc/kvorum

install -D -m 755 "$binary" "$root/usr/bin/kvorum"
"$here/../install.sh" "$host_binary" "$root" /usr

# dpkg would replace an unedited nodes.conf at an upgrade, so postinst writes it.
mv "$root/etc/kvorum/nodes.conf" "$root/usr/share/kvorum/"

# Debian packages install zsh completions in vendor-completions.
mv "$root/usr/share/zsh/site-functions" "$root/usr/share/zsh/vendor-completions"
gzip -9n "$root/usr/share/man/man1/kvorum.1"
install -d "$doc"
{
  printf 'Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/\n\n'
  printf 'Files: *\nCopyright: the kvorum authors\nLicense: Apache-2.0\n'
  printf ' See /usr/share/common-licenses/Apache-2.0.\n'
  printf 'Comment: notices.txt.gz has the licences of the third-party code in the binary.\n'
} >"$doc/copyright"
gzip -9n <"$binary.notices.txt" >"$doc/notices.txt.gz"
printf 'kvorum (%s) unstable; urgency=medium\n\n  * Release.\n\n -- %s  %s\n' \
  "$version" "$maintainer" "$(date -uR)" | gzip -9n >"$doc/changelog.gz"

install -d "$root/DEBIAN"
install -m 755 "$here/postinst" "$here/prerm" "$here/postrm" "$root/DEBIAN"
(cd "$root" && find etc -type f -printf '/%p\n' | sort) >"$root/DEBIAN/conffiles"
(cd "$root" && find usr -type f -print0 | sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"
installed_kib=$(du -sk --exclude=DEBIAN "$root" | cut -f 1)
sed -e "s|@VERSION@|$version|" -e "s|@MAINTAINER@|$maintainer|" \
  -e "s|@ARCHITECTURE@|$architecture|" -e "s|@INSTALLED_KIB@|$installed_kib|" \
  "$here/control" >"$root/DEBIAN/control"

mkdir -p "$directory"
dpkg-deb --root-owner-group "$@" --build "$root" "$directory"
