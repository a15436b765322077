// Times one operation of table.go on etcd's Go client, for operations.ts.
//
// Without an argument, the program prints the table in JSON. With a job in JSON, it prepares that
// operation. Each line on stdin then gives the milliseconds of a window, and one line of JSON reports
// the window's figures. A failed request or a wrong result ends the program with exit code 1.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// The fields are described in operations.ts.
var job struct {
	Operation string
	Size      int
	Seed      int64
	Features  []feature
	Endpoints []string
	Pids      []int32
	TLS       struct{ CaFile, CertFile, KeyFile string }
	Tools     struct{ Etcdctl, Etcdutl, Native, NativeOffline tool }
	Spare     struct {
		Server                       tool
		Directory, DataDir, Endpoint string
		RestoreFlags                 []string
	}
}

var window struct {
	end       time.Time
	count     int
	wall, cpu time.Duration
}

var windowLengths = make(chan time.Duration, 1)

func main() {
	// etcd's packages redirect the log to one of their own, which adds a timestamp.
	log.SetOutput(os.Stderr)
	log.SetFlags(0)
	if len(os.Args) == 1 {
		check(json.NewEncoder(os.Stdout).Encode(table))
		return
	}
	check(json.Unmarshal([]byte(os.Args[1]), &job))
	go readWindowLengths()
	seedData()
	awaitMembers(job.Endpoints...)
	if job.Operation == "" {
		warmUp()
	}
	openConnections()
	for _, group := range table {
		for _, each := range group.Operations {
			if each.Name == job.Operation {
				each.run(job.Size)
			}
		}
	}
	log.Fatalf("unknown operation %q", job.Operation)
}

// The end of stdin ends the program even during a window, so that it cannot outlive the benchmark.
func readWindowLengths() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		windowLengths <- time.Duration(must(strconv.Atoi(lines.Text()))) * time.Millisecond
	}
	os.Exit(0)
}

// Serves windows, and never returns. A window calls step at least once. Only the parts of a step that
// are inside measure count, so a step can prepare its input and check its result at no cost.
func repeat(step func()) {
	for length := range windowLengths {
		window.end, window.count, window.wall, window.cpu = time.Now().Add(length), 0, 0, 0
		for step(); time.Now().Before(window.end); {
			step()
		}
		msEach := func(sum time.Duration) float64 { return sum.Seconds() * 1000 / float64(window.count) }
		figures := map[string]float64{"wallMs": msEach(window.wall), "cpuMs": msEach(window.cpu)}
		check(json.NewEncoder(os.Stdout).Encode(figures))
	}
}

// Adds work that performs count operations to the window.
func measure(count int, work func()) {
	window.cpu -= systemCPU()
	began := time.Now()
	work()
	window.wall += time.Since(began)
	window.cpu += systemCPU()
	window.count += count
}

// Measures one operation, and returns its result.
func measured[T any](work func() T) (result T) {
	measure(1, func() { result = work() })
	return result
}

// Returns the CPU time of the members and of the finished commands. The ticks in /proc are too coarse
// for one request, so this reads each member's CPU clock, whose ID Linux derives from the process ID.
func systemCPU() time.Duration {
	var commands unix.Rusage
	check(unix.Getrusage(unix.RUSAGE_CHILDREN, &commands))
	nanos := commands.Utime.Nano() + commands.Stime.Nano()
	for _, pid := range job.Pids {
		const schedulerClock = 2
		var used unix.Timespec
		check(unix.ClockGettime(-8*(pid+1)+schedulerClock, &used))
		nanos += used.Nano()
	}
	return time.Duration(nanos)
}

var requestCount atomic.Int64

// Measures closed-loop clients until the window ends. Requests are numbered from 1, across windows.
// Returns the number of the last one.
func saturate(clientCount int, request func(client, number int)) int {
	before := requestCount.Load()
	measure(0, func() {
		parallel(clientCount, clientCount, func(client int) {
			for request(client, int(requestCount.Add(1))); time.Now().Before(window.end); {
				request(client, int(requestCount.Add(1)))
			}
		})
	})
	window.count += int(requestCount.Load() - before)
	return int(requestCount.Load())
}

// Like repeat, for an operation that consists only of closed-loop clients.
func closedLoop(clientCount int, request func(client, number int)) {
	repeat(func() { saturate(clientCount, request) })
}

// Calls task for each number below count, with at most width calls in flight.
func parallel(count, width int, task func(i int)) {
	var taken atomic.Int64
	var workers sync.WaitGroup
	workers.Add(width)
	for started := 0; started < width; started++ {
		go func() {
			for i := int(taken.Add(1)); i <= count; i = int(taken.Add(1)) {
				task(i - 1)
			}
			workers.Done()
		}()
	}
	workers.Wait()
}

func times[T any](count int, create func(i int) T) (list []T) {
	for len(list) < count {
		list = append(list, create(len(list)))
	}
	return list
}

func lesser(a, b int) int {
	if a < b {
		return a
	}
	return b
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect[T comparable](subject string, found, wanted T) {
	if found != wanted {
		log.Fatalf("wrong %s: found %.200s, expected %.200s", subject, must(json.Marshal(found)), must(json.Marshal(wanted)))
	}
}
