#!/bin/sh
# Makes `npm install --global GIT_URL` work. It does nothing in any other case.
#
# npm builds a git dependency by running `npm install` in a temporary clone. That command inherits
# --global, so it replaces the package's global directory, dependencies included, with a link to the
# clone, which npm then deletes.
#
#   unlink    Before the build: replaces the link with a directory. npm may still be extracting the
#             dependencies, and through the link it would write into the clone's node_modules.
#   install   After the build: waits until npm has stopped writing to that directory, and installs
#             the dependencies there again.
set -eu
[ -n "${_PACOTE_NO_PREPARE_:-}" ] || exit 0
target=${npm_config_global_prefix:-}/lib/node_modules/kvorum
unlinked=.global-unlinked

# npm gives no sign of when it has extracted its own, incomplete copy of the dependencies.
wait_until_unchanged() {
  while touch "$unlinked" && sleep 2; do
    [ -n "$(find "$target" -cnewer "$unlinked" 2>/dev/null | head -n 1)" ] || break
  done
}

install_dependencies() {
  wait_until_unchanged
  npm ci --omit=dev --ignore-scripts --no-audit --global=false --prefix="$target"
}

if [ "$1" = unlink ] && [ -L "$target" ] && [ "$target" -ef . ]; then
  rm "$target"
  mkdir -p "$target"
  touch "$unlinked"
elif [ "$1" = install ] && [ -e "$unlinked" ]; then
  cp package.json package-lock.json "$target"
  # npm passes on --include=dev for the clone, which would override --omit.
  unset npm_config_include
  # The first attempt fails with ENOTEMPTY if npm resumes writing after a slow download.
  install_dependencies || install_dependencies
  rm "$target/package-lock.json" "$unlinked"
fi
