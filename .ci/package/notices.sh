#!/bin/sh
# Prints the licence notices of the code in some products: notices.sh [programs] [playground]. The programs are those for GOOS
# and GOARCH; the playground includes the simulator. It needs only the module cache or vendor/, and fails if a module has no
# licence file.
set -eu
cd "$(dirname "$0")/../.."
export LC_ALL=C CGO_ENABLED=0
go=${GO:-go}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

format='{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}}|{{.Dir}}|{{$.Dir}}{{end}}{{end}}'
for product; do
  case $product in
  programs) $go list -deps -f "$format" ./cmd/... ;;
  playground) GOOS=wasip1 GOARCH=wasm $go list -deps -f "$format" ./kv/ui/playground/module ./kv/verify/sim/browser ;;
  *) echo "notices.sh: unknown product $product" >&2 && exit 2 ;;
  esac
done >"$work/packages"

# files_of NAME ROOT DIR prints "title|path" for the notices in DIR and its parents up to ROOT: a package may have its own.
files_of() {
  dir=$3 licensed=
  while [ -n "$2" ]; do
    for file in "$dir"/LICEN[CS]E* "$dir"/COPYING* "$dir"/NOTICE* "$dir"/PATENTS*; do
      [ -f "$file" ] || continue
      echo "$1: ${file#"$2"/}|$file"
      case ${file##*/} in LICEN* | COPYING*) licensed=yes ;; esac
    done
    case $dir in "$2"/*) dir=${dir%/*} ;; *) break ;; esac
  done
  [ -n "$licensed" ] || { echo "notices.sh: $1 has no licence file in '$2'" >&2 && exit 1; }
}

while IFS='|' read -r module root package; do
  files_of "$module" "${root:-$PWD/vendor/${module%@*}}" "$package" # Go reports no folder for a vendored module
done <"$work/packages" >"$work/modules"

# Some distributions move Go's licence out of GOROOT. golang.org/x/sys has the same text.
goroot=$($go env GOROOT)
[ -f "$goroot/LICENSE" ] || goroot=$($go list -m -f '{{.Dir}}' golang.org/x/sys)
goroot=${goroot:-$PWD/vendor/golang.org/x/sys}
{
  files_of raftkv . .
  files_of "The Go runtime and standard library" "$goroot" "$goroot"
  for file in kv/ui/page/web/vendor/*.LICENSE; do
    echo "$(basename "$file" .LICENSE), in the web page|$file"
  done
  sort -u "$work/modules"
} >"$work/files"

cat <<'END'
Licence notices of raftkv and of the software that it contains

The Go modules below are included without changes. Some are under the Mozilla Public License 2.0. The source code
of each module is available under its licence at the address below its name, and with `go mod download MODULE@VERSION`.
END
awk -F'|' '{
  print "\n======== " $1
  if (match($1, /^[^ ]+@[^:]+/)) print "Source: https://pkg.go.dev/" substr($1, 1, RLENGTH)
  text = ""
  while ((status = (getline line <$2)) > 0) text = text "\n" line
  close($2)
  if (status < 0) { print "notices.sh: cannot read " $2 >"/dev/stderr"; exit 1 }
  if (text in first) print "\nThe text is the same as above, under " first[text]
  else { first[text] = $1; print text }
}' "$work/files"
