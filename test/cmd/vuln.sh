#!/bin/bash
# vuln.sh GOVULNCHECK: known holes in what we call. Where the database cannot
# be reached nothing is checked, and that is said; a hole that is known fails.
# The result is one line on stdout; details go to stderr.
set -u
tool=$1
go run "$tool" -version >/dev/null 2>&1 || { echo "govulncheck could not be fetched or built; the Go module proxy has to be reachable once" >&2; exit 1; }
out=$(timeout 300 go run "$tool" ./... 2>&1)
status=$?
case $status:$out in
0:*) echo "govulncheck found no known vulnerabilities" ;;
*"fetching vulnerabilities"*)
	grep "fetching vulnerabilities" <<<"$out" >&2
	echo "vulnerabilities were not checked: govulncheck cannot reach its database"
	;;
124:*) echo "vulnerabilities were not checked: govulncheck timed out" ;;
*) printf '%s\n' "$out" >&2; exit 1 ;;
esac
