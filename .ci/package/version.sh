#!/bin/sh
# Prints the version of the programs, then that of the .deb and .rpm files. Run it in the root of the source.
set -eu
release=$(sed -n 's/^const Version = "\(.*\)"$/\1/p' kv/platform/release/release.go)
case ${VERSION:-} in
v[0-9]* | [0-9]*.[0-9]*.[0-9]*)
  # Only "~" sorts a pre-release, such as 1.0.0-rc1, below its release.
  package=$(echo "${VERSION#v}" | sed 's/^\([0-9.]*\)-\([A-Za-z]\)/\1~\2/')
  ;;
*)
  # With the commit's time, the package of a later commit upgrades that of an earlier one.
  if committed=$(TZ=UTC git log -1 --format=%cd --date=format-local:%Y%m%d%H%M%S 2>/dev/null); then
    package=$release+$committed.${VERSION:-$(git describe --always --dirty --exclude='*')}
  else
    package=$release${VERSION:++$VERSION}
  fi
  ;;
esac
# Package managers give "-" a meaning of its own.
echo "${VERSION:-$release} $(echo "$package" | tr - .)"
