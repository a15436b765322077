#!/bin/sh
# Usage: uninstall.sh DESTDIR PREFIX
# Removes the files that `make install` installed. Keeps configuration, logs and data.
set -eu
root=$1$2
share=$root/share

rm -f "$root/bin/kvorum" "$root/lib/sysusers.d/kvorum.conf" "$root/lib/systemd/system/kvorum@.service"
rm -f "$share/man/man1/kvorum.1" "$share/bash-completion/completions/kvorum"
rm -f "$share/zsh/site-functions/_kvorum" "$share/fish/vendor_completions.d/kvorum.fish"
rm -f "$share/kvorum/alerts.yaml" "$share/kvorum/dashboard.json"
rmdir "$share/kvorum" 2>/dev/null || true
