#!/bin/sh
# Runs ESLint and tsc on the page's modules, except for the older ones in unchecked.txt.
set -u
tools=$(cd "$(dirname "$0")" && pwd)
if ! command -v npm >/dev/null; then
  echo "NOT LINTED: the page's JavaScript. That needs Node.js 26, with npm."
  exit 1
fi
cd "$tools"
if ! cmp -s package-lock.json node_modules/installed.json; then
  npm ci --ignore-scripts --no-audit --no-fund && cp package-lock.json node_modules/installed.json || exit 1
fi
PATH=$tools/node_modules/.bin:$PATH
cd ../../../kv/ui/page/web
files=$(find . -name '*.js' | cut -c3- | grep -vxFf "$tools/unchecked.txt")
status=0
eslint --config "$tools/eslint.config.js" $files || status=1
# tsc also reports on the older modules that these import. A finding begins with its file, and its further lines are indented.
tsc --checkJs --noEmit --strict --skipLibCheck --target es2023 --module es2022 --pretty false $files 2>&1 |
  awk -F'(' 'NR == FNR { old[$0]; next } /^[^ ]/ { skip = $1 in old } !skip { print; found = 1 } END { exit found }' \
    "$tools/unchecked.txt" - || status=1
exit $status
