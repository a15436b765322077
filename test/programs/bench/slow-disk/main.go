// Runs a command with a slow disk: slow-disk WRITE_MS DIRECTORY PROGRAM [ARGUMENT...]
//
// The directory becomes an empty ext4 on a loop device, whose file is served from memory through
// FUSE. Every write to the device takes WRITE_MS, writes overlap, and there is no cache to flush,
// as on a network disk. A sync costs as many writes in a row as the file system needs for it.
//
// Invariant: nothing outlives the command, however it ends. The command replaces this process, in
// a mount namespace of its own. The end of that namespace releases the file system, then the loop
// device, and then the FUSE connection, which ends its server.
package main

import (
	"io"
	"log"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Only the blocks that are written take memory.
const diskBytes = 16 << 30

// The descriptors that the server inherits.
const (
	imageFd = 3
	fuseFd  = 4
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func run(command *exec.Cmd) string {
	command.Stderr = os.Stderr
	output, err := command.Output()
	must(err)
	return strings.TrimSpace(string(output))
}

func createImage() *os.File {
	fd, err := unix.MemfdCreate("slow-disk", unix.MFD_CLOEXEC)
	must(err)
	image := os.NewFile(uintptr(fd), "image")
	must(image.Truncate(diskBytes))
	// A lazy initialisation would write in the background of the measurements.
	format := exec.Command("mkfs.ext4", "-q", "-b4096", "-Elazy_itable_init=0,lazy_journal_init=0", "/dev/fd/"+strconv.Itoa(imageFd))
	format.ExtraFiles = []*os.File{image}
	run(format)
	return image
}

func mountDisk(writeMs, directory string) {
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	must(os.NewSyscallError("open /dev/fuse", err))
	fuse := os.NewFile(uintptr(fd), "/dev/fuse")
	// The server stays outside the namespace: as its last process, it would wait for its own writes.
	server := exec.Command("/proc/self/exe", writeMs)
	server.ExtraFiles, server.Stderr = []*os.File{createImage(), fuse}, os.Stderr
	untilMounted, err := server.StdinPipe()
	must(err)
	must(server.Start())

	file := directory + ".disk"
	must(os.WriteFile(file, nil, 0o600))
	must(os.MkdirAll(directory, 0o700))
	// A namespace belongs to a thread.
	runtime.LockOSThread()
	must(os.NewSyscallError("unshare", unix.Unshare(unix.CLONE_NEWNS)))
	must(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	must(unix.Mount("slow-disk", file, "fuse", 0, "rootmode=100000,user_id=0,group_id=0,allow_other,fd="+strconv.Itoa(fd)))
	must(fuse.Close())
	must(untilMounted.Close())
	// mount(8) sets the loop device up so that its last user detaches it.
	run(exec.Command("mount", "-t", "ext4", "-o", "loop,nobarrier", file, directory))
	// Without direct I/O, the device would write to the file's page cache.
	run(exec.Command("losetup", "--direct-io=on", run(exec.Command("findmnt", "-n", "-o", "SOURCE", directory))))
}

func main() {
	writeMs, err := strconv.Atoi(os.Args[1])
	must(err)
	// Without a command, this process is the server.
	if len(os.Args) == 2 {
		_, err = io.ReadAll(os.Stdin)
		must(err)
		serve(time.Duration(writeMs) * time.Millisecond)
	}
	program, err := exec.LookPath(os.Args[3])
	must(err)
	mountDisk(os.Args[1], os.Args[2])
	must(unix.Exec(program, os.Args[3:], os.Environ()))
}
