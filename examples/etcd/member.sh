#!/bin/bash
# Starts one etcd member. A member with data knows its peers. One with an empty volume either
# founds the cluster with the others, or takes the place of the member that had its name.
set -uo pipefail
peer_url=$ETCD_INITIAL_ADVERTISE_PEER_URLS

lookup() {
	# shellcheck disable=SC2086 # the options are separate words
	dig $DIG_OPTIONS +short "$@"
}

# Prints NAME=URL for each instance, ready or not, whose host is known.
find_peers() {
	local port target address
	lookup SRV "_peer._tcp.all.$JOB" | while read -r _ _ port target; do
		address=$(lookup A "$target") && [ -n "$address" ] && echo "member${target%%.*}=http://$address:$port"
	done
}

# Prints the client URLs of the members that have ever started. The peer port responds even
# without a quorum.
find_started() {
	local peer
	for peer in "$@"; do
		curl -sf --max-time 5 "${peer#*=}/members"
	done | grep -o '"clientURLs":\["[^"]*' | cut -d'"' -f4 | sort -u | paste -sd,
}

# Joins the cluster at the given client URLs. It fails until that has a quorum.
join() {
	local -x ETCDCTL_ENDPOINTS=$1 ETCDCTL_API=3
	local members id
	members=$(etcdctl member list) || return # ID, status, name, peer URL, client URL
	id=$(awk -F', ' -v name="$ETCD_NAME" '$3 == name && $5 != "" {print $1}' <<<"$members")
	if [ -n "$id" ]; then # it has lost its data, so it must not vote under its old ID
		etcdctl member remove "$id"
		return 1
	fi
	if [[ $members != *", $peer_url,"* ]]; then
		etcdctl member add "$ETCD_NAME" --peer-urls "$peer_url"
		return 1
	fi
	ETCD_INITIAL_CLUSTER=$(awk -F', ' -v name="$ETCD_NAME" -v url="$peer_url" '{print ($4 == url ? name : $3) "=" $4}' <<<"$members" | paste -sd,)
	export ETCD_INITIAL_CLUSTER ETCD_INITIAL_CLUSTER_STATE=existing
}

configure() {
	local peers started
	mapfile -t peers < <(find_peers)
	if [ "${#peers[@]}" != "$CLUSTER_SIZE" ]; then
		echo "waiting for the addresses of $CLUSTER_SIZE members; found ${#peers[@]}" >&2
		return 1
	fi
	started=$(find_started "${peers[@]}")
	if [ -n "$started" ]; then
		join "$started"
		return
	fi
	ETCD_INITIAL_CLUSTER=$(IFS=, && echo "${peers[*]}")
	export ETCD_INITIAL_CLUSTER ETCD_INITIAL_CLUSTER_STATE=new
}

until [ -d "$ETCD_DATA_DIR/member/wal" ] || configure; do
	sleep 0.5
done
exec etcd
