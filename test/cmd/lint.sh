#!/bin/bash
# Usage: lint.sh BASE
#
# Checks the Python and shell files that were added after the commit BASE, following renames:
# flake8 for Python, mypy --strict for Python outside tests, and shellcheck for shell scripts.
# A missing tool or commit is an error only with DEWAR_TEST_STRICT=1.
set -euo pipefail
base=$1
status=0

skip() {
	echo "lint: $1" >&2
	if [ "${DEWAR_TEST_STRICT:-}" = 1 ]; then status=1; fi
}

# check TOOL [FLAG...] -- FILE... runs a tool unless there are no files.
check() {
	if [ "${*: -1}" = -- ]; then return; fi
	if ! command -v "$1" >/dev/null; then
		skip "$1 is not installed"
		return
	fi
	"$@" || status=1
}

if ! git cat-file -e "$base" 2>/dev/null; then
	skip "this clone does not have commit $base; run git fetch --unshallow"
	exit "$status"
fi

python=()
typed=()
shell=()
while IFS= read -r -d '' file; do
	if [ ! -f "$file" ] || [ -L "$file" ]; then continue; fi
	first=
	IFS= read -r -n 100 first <"$file" || true
	if [[ $file == *.py || $first =~ ^#!.*python ]]; then
		python+=("$file")
		case /$file in
		/test/* | */testdata/* | *_test.py | */test_*.py) ;;
		*) typed+=("$file") ;;
		esac
	elif [[ $file == *.sh || $first =~ ^#!.*[/\ ](ba|da)?sh( |$) ]]; then
		shell+=("$file")
	fi
done < <(
	git diff -z --name-only --find-renames -l0 --diff-filter=A "$base"
	git ls-files -z --others --exclude-standard
)

check flake8 --max-line-length 100 -- "${python[@]}"
# One file at a time, because scripts in different directories may share a module name.
for file in "${typed[@]}"; do
	check mypy --strict --follow-imports silent --cache-dir /dev/null --no-error-summary -- "$file"
done
check shellcheck -- "${shell[@]}"
exit "$status"
