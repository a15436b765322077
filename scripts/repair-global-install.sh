#!/bin/sh
# Makes `npm install --global GIT_URL` work. It does nothing in any other case.
#
# npm builds a git dependency by running `npm install` in a temporary clone. That command inherits
# --global, so it replaces the package's global directory, dependencies included, with a link to the
# clone, which npm then deletes. This script puts a directory with the dependencies back.
set -eu
target=${npm_config_global_prefix:-}/lib/node_modules/kvorum
[ -n "${_PACOTE_NO_PREPARE_:-}" ] && [ -L "$target" ] && [ "$target" -ef . ] || exit 0
rm "$target"
mkdir "$target"
cp package.json package-lock.json "$target"
npm ci --omit=dev --ignore-scripts --global=false --prefix="$target"
rm "$target/package-lock.json"
