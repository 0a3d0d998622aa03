package control

import "golang.org/x/sys/unix"

// Renew asks a guard to replace its program by that of its agent. The old guard responds with
// ToAgent.NotRenewed, or the new one with a second Welcome on the same connection.
//
// It has no path, because an agent must not choose what runs with the guard's capabilities.
type Renew struct {
	Program FileID `json:"program"`
}

// FileID identifies a file under any of its names.
type FileID struct {
	Device uint64 `json:"device"`
	Inode  uint64 `json:"inode"`
}

// IdentifyFile returns the file that path leads to.
func IdentifyFile(path string) (FileID, error) {
	var s unix.Stat_t
	err := unix.Stat(path, &s)
	return FileID{Device: s.Dev, Inode: s.Ino}, err
}
