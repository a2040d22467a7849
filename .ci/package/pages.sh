#!/bin/sh
# Copies the manual into a folder: pages.sh FOLDER. README.md and SECURITY.md stand beside the pages of docs/ there, so docs/README.md
# becomes index.md.
set -eu
cp -R docs/* "$1/"
for page in README.md SECURITY.md docs/*.md docs/*/*.md; do
  case $page in # the path from the page to docs/
    docs/*/*) docs='\.\./' ;;
    docs/*) docs='' ;;
    *) docs='docs/' ;;
  esac
  name=${page#docs/}
  [ "$page" != docs/README.md ] || name=index.md
  sed -E -e "s,(]\\($docs)README\\.md,\\1index.md,g" -f .ci/package/links.sed "$page" >"$1/$name"
done
