package node

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api"
)

// spaceLow is how little room on the log's file system is worth an alarm: a snapshot is written beside the former one, and the log goes on
// meanwhile.
const spaceLow = 64 << 20

// room is how many bytes can still be written below dir; not known when the file system can't tell.
func room(dir string) (free uint64, known bool) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil || fs.Blocks == 0 {
		return 0, false
	}
	return fs.Bavail * uint64(fs.Bsize), true
}

// spaceAlarms are about a disk that is nearly full. Once it is, the node acknowledges nothing any more.
func spaceAlarms(node, dir string, room func(dir string) (uint64, bool)) []api.Alarm {
	free, known := room(dir)
	if !known || free >= spaceLow {
		return nil
	}
	return []api.Alarm{{
		Code: "disk_nearly_full", Severity: api.Warning, Node: node,
		What: fmt.Sprintf("the disk is nearly full: %.1f MiB are left for %s; when it is full, this node cannot vote", float64(free)/(1<<20), dir),
		Hint: "free space there (`du -xsh " + dir + "/..` shows what data_dir uses), or give data_dir a file system of its own",
	}}
}
