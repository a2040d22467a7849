#!/bin/sh
# Runs Redis's own tests of its types against a standalone port. It empties the server.
#
#	sh tests/realredis/suite.sh CHECKOUT PORT [UNIT ...]
#
# CHECKOUT is Redis's source at a tag of 7.2. The tests themselves listen on a port below BASEPORT.
# SKIP is a pattern of more tests to leave out.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
checkout=$1 port=$2
shift 2
[ $# -gt 0 ] || set -- type/hash type/list type/list-2 type/list-3 type/set type/zset sort scan type/stream type/stream-cgroups geo

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$checkout/tests" "$work"
cd "$work"
grep -v '^#' "$here/suite-skipped.txt" >skipped
[ -z "${SKIP:-}" ] || echo "/$SKIP" >>skipped

# The tests choose how Redis lays out its values. raftkv has no such settings, so their client keeps them.
cat >>tests/support/redis.tcl <<'TCL'
rename ::redis::__dispatch__ ::redis::__to_server__
proc ::redis::__dispatch__ {id method args} {
    set name [string tolower [lindex $args 1]]
    if {![string equal -nocase $method config] || ![regexp {^(hash|list|set|zset|stream)-|^sanitize-|^lazyfree-} $name]} {
        return [::redis::__to_server__ $id $method {*}$args]
    }
    if {[string equal -nocase [lindex $args 0] set]} {
        set ::layout($name) [lindex $args 2]
        return OK
    }
    list $name [expr {[info exists ::layout($name)] ? $::layout($name) : 128}]
}
TCL

failed=0
for unit; do
	tclsh tests/test_helper.tcl --host 127.0.0.1 --port "$port" --baseport "${BASEPORT:-21111}" --clients 1 --timeout 1200 --durable \
		--ignore-encoding --ignore-digest --tags '-needs:debug -needs:repl -needs:save' --skipfile skipped --single "unit/$unit" || failed=1
done
exit $failed
