// A FUSE server whose root is one file with slow writes. The numbers and the layouts are those of
// <linux/fuse.h>, version 7.31, on a little-endian machine.
package main

import (
	"encoding/binary"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// Opcodes.
const (
	opForget    = 2
	opGetattr   = 3
	opOpen      = 14
	opRead      = 15
	opWrite     = 16
	opInit      = 26
	opInterrupt = 36
)

// Flags of fuse_init_out.
const (
	asyncRead     = 1 << 0
	bigWrites     = 1 << 5
	asyncDirectIO = 1 << 15
	maxPages      = 1 << 22
)

const (
	// The size of fuse_in_header, and also of fuse_read_in and fuse_write_in.
	headerBytes   = 40
	writeBytesMax = 1 << 20
	// The writes that can overlap. Each occupies a thread.
	queueDepth = 64
)

var order = binary.LittleEndian

// Serves until the file is released, and then exits.
func serve(writeTime time.Duration) {
	// Otherwise, a thread that leaves a system call may wait for the scheduler's next round.
	runtime.GOMAXPROCS(2 * queueDepth)
	for thread := 0; thread < queueDepth; thread++ {
		go serveRequests(writeTime)
	}
	select {}
}

func serveRequests(writeTime time.Duration) {
	request := make([]byte, writeBytesMax+os.Getpagesize())
	for {
		length, err := unix.Read(fuseFd, request)
		if err == unix.EINTR {
			continue
		} else if err != nil {
			os.Exit(0)
		}
		opcode := order.Uint32(request[4:])
		if opcode == opForget || opcode == opInterrupt {
			continue
		}
		body, errno := respond(opcode, request[headerBytes:length], writeTime)
		header := make([]byte, 16)
		order.PutUint32(header, uint32(len(header)+len(body)))
		order.PutUint32(header[4:], -uint32(errno))
		copy(header[8:], request[8:16])
		// This fails only if the request was aborted.
		unix.Writev(fuseFd, [][]byte{header, body})
	}
}

func respond(opcode uint32, in []byte, writeTime time.Duration) (out []byte, errno unix.Errno) {
	switch opcode {
	case opInit:
		out = make([]byte, 64)
		order.PutUint32(out, 7)
		order.PutUint32(out[4:], 31)
		order.PutUint32(out[12:], asyncRead|bigWrites|asyncDirectIO|maxPages)
		order.PutUint16(out[16:], queueDepth) // max_background
		order.PutUint16(out[18:], queueDepth) // congestion_threshold
		order.PutUint32(out[20:], writeBytesMax)
		order.PutUint16(out[28:], uint16(writeBytesMax/os.Getpagesize()))
	case opGetattr:
		out = make([]byte, 104)
		order.PutUint64(out[24:], diskBytes)
		order.PutUint32(out[76:], unix.S_IFREG|0o600)
		order.PutUint32(out[80:], 1) // nlink
	case opOpen:
		out = make([]byte, 16)
	case opRead:
		out = make([]byte, order.Uint32(in[16:]))
		_, err := unix.Pread(imageFd, out, int64(order.Uint64(in[8:])))
		must(err)
	case opWrite:
		due := time.Now().Add(writeTime)
		written, err := unix.Pwrite(imageFd, in[headerBytes:], int64(order.Uint64(in[8:])))
		must(err)
		// time.Sleep may be a millisecond late.
		for left := unix.NsecToTimespec(int64(time.Until(due))); unix.Nanosleep(&left, &left) == unix.EINTR; {
		}
		out = order.AppendUint64(nil, uint64(written))
	default:
		errno = unix.ENOSYS
	}
	return out, errno
}
