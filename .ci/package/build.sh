#!/bin/sh
# Builds packages: build.sh [OS/ARCH...]. The same commit and the same Go give the same bytes: no
# time but the commit's gets into them. FORMATS chooses among "tar deb rpm".
set -eu
cd "$(dirname "$0")/../.."
umask 022
out=${OUT:-$PWD/.build/packages}
tar=$(command -v gtar || echo tar) # GNU's
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || date -r go.mod +%s) # a source archive has no history
versions=$(sh .ci/package/version.sh)
version=${versions% *} PACKAGE_VERSION=${versions##* }
export SOURCE_DATE_EPOCH PACKAGE_VERSION
nfpm=$(go tool -modfile=.ci/package/go.mod -n nfpm)

# Programs may be reading the simulator and the playground in .build, so packages get their own. All platforms share them.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
make --no-print-directory playground WORK="$work"

mkdir -p "$out"
for platform in ${*:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}; do
  GOOS=${platform%/*} GOARCH=${platform#*/}
  STAGE=$out/raftkv-$version-$GOOS-$GOARCH
  export GOOS GOARCH STAGE
  rm -rf "$STAGE"
  make --no-print-directory --old-file=playground install WORK="$work" DESTDIR="$STAGE" PREFIX=/usr
  find "$STAGE" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
  for format in ${FORMATS:-tar deb rpm}; do
    if [ "$format" = tar ]; then
      $tar -C "$STAGE" --transform "s|^usr|${STAGE##*/}|" --sort=name --owner=0 --group=0 --numeric-owner --mode=go-w --format=gnu -cf - usr |
        gzip -n >"$STAGE.tar.gz"
    elif [ "$GOOS" = linux ]; then
      "$nfpm" package --config .ci/package/nfpm.yaml --packager "$format" --target "$out/"
    fi
  done
  rm -rf "$STAGE"
done
ls -l "$out"
