#!/usr/bin/env bash
# writes.sh BENCH PROGRAM DIR [FLAG...]: measures the bytes that a node of PROGRAM writes at the real pace, with the
# program BENCH, in the new directory DIR. Each node gets a loop device of its own, with ext4 and its journal. So no
# other process counts, and the nodes share no commit of that journal. It needs root.
# docs/performance.md has the figures.
set -euo pipefail
bench=$(realpath "$1") program=$(realpath "$2") dir=$(realpath -m "$3")
mkdir "$dir"

mounted=()
# unmount also frees the loop devices.
unmount() {
	for disk in "${mounted[@]}"; do
		umount "$disk"
		rm "$disk.img"
	done
}
trap unmount EXIT
for node in node-a node-b node-c; do
	disk=$dir/$node
	truncate --size 8G "$disk.img"
	# Otherwise the kernel would write the tables during the measurement.
	mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$disk.img"
	mkdir "$disk"
	mount -o loop "$disk.img" "$disk"
	mounted+=("$disk")
done

# The bench creates the directories of its nodes. This program moves each to its disk before the node starts.
cat >"$dir/program" <<'END'
#!/usr/bin/env bash
set -eu
here=$(dirname "$0")
if [[ $1 == serve && ${3:-} == "$here"/run/pace/* ]]; then
	moved=$here/$(basename "$3")/data
	mv "$3" "$moved"
	ln -s "$moved" "$3"
fi
exec "$here/measured" "$@"
END
chmod +x "$dir/program"
ln -s "$program" "$dir/measured"

"$bench" bench --dir "$dir/run" --program "$dir/program" --life --meters 1000 --leaves 60 --for 5m "${@:4}"
