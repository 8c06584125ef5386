# What is packed: VERSION, COMMIT and SOURCE_DATE_EPOCH of the commit that is checked out,
# unless they are given. It needs neither tags nor history.

tags() { git -c versionsort.suffix=- tag --sort=-version:refname --list 'v[0-9]*' "$@"; }

# A tag v1.2.3-rc.1 is version 1.2.3~rc.1, which sorts before 1.2.3.
version_of() { echo "$1" | sed 's/^v//; s/-/~/'; }

: "${COMMIT:=$(git rev-parse HEAD)}" "${SOURCE_DATE_EPOCH:=$(git log -1 --format=%ct)}"

# A commit without a tag sorts before the release that the tree names, and after earlier commits.
# Its package is named like 1.2.3~gitDATE.COMMIT.
# If that release or a later one has a tag already, the commit sorts after the tag.
if [ -z "${VERSION:-}" ]; then
	tag=$(tags --points-at=HEAD | head -n 1)
	number=$(sed -n 's/^const Number = "\(.*\)"$/\1/p' "$(dirname "${BASH_SOURCE[0]}")/../internal/release/release.go")
	base=v$number-
	last=$(tags --merged=HEAD | head -n 1)
	if printf '%s\n' "v$number" "${last%%-*}" | sort --version-sort --check=quiet; then
		base=$last+
	fi
	VERSION=$(version_of "${tag:-${base}git$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S).${COMMIT:0:7}}")
	[ -z "$(git status --porcelain --untracked-files=no)" ] || VERSION+=+changed
fi

# changelog has a version for each tag, with the subjects of its commits.
changelog() {
	local to=HEAD version=$VERSION at=$SOURCE_DATE_EPOCH tag
	for tag in $(tags --merged=HEAD --no-contains=HEAD 2>/dev/null) ''; do
		printf -- '- semver: "%s"\n  date: %s\n  packager: Dewar maintainers <dewarhq@users.noreply.github.com>\n  deb: {urgency: medium, distributions: [unstable]}\n  changes:\n' \
			"$version" "$(date -u -d "@$at" +%Y-%m-%dT%H:%M:%SZ)"
		if [ -z "$tag" ]; then
			[ "$to" = HEAD ] && echo "    - note: First version, of commit $COMMIT." || echo "    - note: First release."
			break
		fi
		git log --no-merges --format='    - note: |-%n        %s' "$tag..$to"
		to=$tag version=$(version_of "$tag") at=$(git log -1 --format=%ct "$tag")
	done
}
