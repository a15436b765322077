// Loads on etcd's Go client, for go-generator.ts. The only argument is a job in JSON.
// The result is one line of JSON, with the figures of each load.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/pkg/transport"
	"google.golang.org/grpc"
)

const pageKeys = 500

// What each short-lived client does.
const (
	visitWatches    = 10
	visitPuts       = 5
	visitTTLSeconds = 10
)

var anySize = grpc.MaxCallRecvMsgSize(1 << 30)

var background = context.Background()

var job struct {
	Endpoints       []string
	TLS             *struct{ CaFile, CertFile, KeyFile string }
	ConnectionCount int
	WindowMs        time.Duration
	Loads           []*load
}

type load struct {
	Op, Prefix, Endpoint              string
	ClientCount, KeyCount, ValueBytes int
	PauseMs, JitterMs                 time.Duration
	OperationCount                    int64
	PerSecond                         float64

	begunCount              atomic.Int64
	mutex                   sync.Mutex
	tookMs                  []float64
	failedCount, staleCount int
	elapsed                 time.Duration
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func newClient(endpoints ...string) *clientv3.Client {
	config := clientv3.Config{Endpoints: endpoints}
	var err error
	if files := job.TLS; files != nil {
		config.TLS, err = transport.TLSInfo{TrustedCAFile: files.CaFile, CertFile: files.CertFile, KeyFile: files.KeyFile}.ClientConfig()
		must(err)
	}
	client, err := clientv3.New(config)
	must(err)
	return client
}

func connect(endpoints ...string) *clientv3.Client {
	client := newClient(endpoints...)
	// The client connects at its first request.
	_, err := client.Get(background, "go")
	must(err)
	return client
}

func (l *load) record(began time.Time, err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.tookMs = append(l.tookMs, time.Since(began).Seconds()*1000)
	if err != nil {
		l.failedCount++
	}
}

// Returns one client's operation, which records its own durations.
func (l *load) operation(client *clientv3.Client, window context.Context) func(time.Time) {
	key := func() string { return l.Prefix + strconv.Itoa(rand.Intn(l.KeyCount)) }
	switch l.Op {
	case "put":
		value := make([]byte, l.ValueBytes)
		return func(now time.Time) {
			binary.LittleEndian.PutUint64(value, uint64(now.UnixMicro()))
			_, err := client.Put(background, key(), string(value))
			l.record(now, err)
		}
	case "get":
		return func(now time.Time) {
			_, err := client.Get(background, key())
			l.record(now, err)
		}
	case "swap":
		return l.swap(client)
	case "keep-alive":
		lease, err := client.Grant(background, 120)
		must(err)
		return func(now time.Time) {
			_, err := client.KeepAliveOnce(background, lease.ID)
			l.record(now, err)
		}
	case "list":
		return func(now time.Time) { l.record(now, l.list(client)) }
	case "range":
		return func(now time.Time) { l.record(now, l.readWhole(client)) }
	case "visit":
		var visitCount int
		return func(now time.Time) {
			visitCount++
			l.record(now, l.visit(job.Endpoints[visitCount%len(job.Endpoints)], visitCount%2 == 0))
		}
	case "watch":
		receive := watch(client, window, l.Prefix)
		return func(time.Time) {
			for _, event := range receive().GetEvents() {
				l.record(time.UnixMicro(int64(binary.LittleEndian.Uint64(event.Kv.Value))), nil)
			}
		}
	case "visible elsewhere", "event elsewhere":
		return l.elsewhere()
	}
	panic("unknown operation " + l.Op)
}

// Updates a key of its own, each time on the condition that it has the revision of the last update.
func (l *load) swap(client *clientv3.Client) func(time.Time) {
	key := fmt.Sprintf("swap/%d/%d", os.Getpid(), rand.Int63())
	put := clientv3.OpPut(key, string(make([]byte, l.ValueBytes)))
	var revision int64
	return func(now time.Time) {
		response, err := client.Txn(background).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).Then(put).Commit()
		if err == nil && !response.Succeeded {
			err = fmt.Errorf("%s does not have revision %d", key, revision)
		} else if err == nil {
			revision = response.Header.Revision
		}
		l.record(now, err)
	}
}

// Opens a watch without the client's own buffer, which would hide a slow reader from the server.
func watch(client *clientv3.Client, window context.Context, prefix string) func() *pb.WatchResponse {
	stream, err := pb.NewWatchClient(client.ActiveConnection()).Watch(window, anySize)
	must(err)
	create := &pb.WatchCreateRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))}
	must(stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
	receive := func() *pb.WatchResponse {
		response, err := stream.Recv()
		if window.Err() == nil {
			must(err)
		}
		return response
	}
	receive()
	return receive
}

// Writes through one member. Records the time from the response until another member serves the
// write, or from the request until a watcher at another member has it.
func (l *load) elsewhere() func(time.Time) {
	var members []*clientv3.Client
	var watches []func() *pb.WatchResponse
	for _, endpoint := range job.Endpoints {
		member := connect(endpoint)
		members, watches = append(members, member), append(watches, watch(member, background, "event elsewhere"+endpoint))
	}
	return func(now time.Time) {
		order := rand.Perm(len(members))
		key := l.Op + job.Endpoints[order[1]]
		written, err := members[order[0]].Put(background, key, "")
		must(err)
		if l.Op == "event elsewhere" {
			watches[order[1]]()
			l.record(now, nil)
			return
		}
		isStale := func() bool {
			read, err := members[order[1]].Get(background, key, clientv3.WithSerializable())
			must(err)
			return read.Header.Revision < written.Header.Revision
		}
		defer l.record(time.Now(), nil)
		if isStale() {
			for l.staleCount++; isStale(); {
			}
		}
	}
}

// Reads the prefix in pages at one revision.
func (l *load) list(client *clientv3.Client) error {
	options := []clientv3.OpOption{clientv3.WithRange(clientv3.GetPrefixRangeEnd(l.Prefix)), clientv3.WithLimit(pageKeys)}
	page, err := client.Get(background, l.Prefix, options...)
	if err == nil {
		options = append(options, clientv3.WithRev(page.Header.Revision))
	}
	for err == nil && page.More {
		page, err = client.Get(background, string(page.Kvs[pageKeys-1].Key)+"\x00", options...)
	}
	return err
}

// Reads the prefix with one request that has no limit.
func (l *load) readWhole(client *clientv3.Client) error {
	whole, err := client.Get(background, l.Prefix, clientv3.WithPrefix())
	if err == nil && len(whole.Kvs) != l.KeyCount {
		return fmt.Errorf("the list has %d keys instead of %d", len(whole.Kvs), l.KeyCount)
	}
	return err
}

// Lives the life of a short-lived client, on a connection of its own. It holds a lease, watches and
// a lock, writes and lists its keys, and disconnects. Unless it is tidy, its lease has to expire.
func (l *load) visit(endpoint string, isTidy bool) error {
	client := newClient(endpoint)
	defer client.Close()
	session, err := concurrency.NewSession(client, concurrency.WithTTL(visitTTLSeconds))
	if err != nil {
		return err
	}
	defer session.Orphan()
	home := fmt.Sprintf("%s%x/", l.Prefix, session.Lease())
	for number := 0; number < visitWatches; number++ {
		client.Watch(client.Ctx(), home+strconv.Itoa(number), clientv3.WithPrefix(), clientv3.WithProgressNotify())
	}
	err = concurrency.NewMutex(session, home+"lock").Lock(background)
	value := string(make([]byte, l.ValueBytes))
	for number := 0; err == nil && number < visitPuts; number++ {
		_, err = client.Put(background, home+strconv.Itoa(number), value, clientv3.WithLease(session.Lease()))
	}
	if err == nil {
		_, err = client.Get(background, home, clientv3.WithPrefix())
	}
	if err == nil && isTidy {
		err = session.Close()
	}
	return err
}

// Returns whether a client may begin another operation. Without a count, only the window ends a load.
func (l *load) mayBegin(window context.Context) bool {
	return window.Err() == nil && (l.OperationCount == 0 || l.begunCount.Add(1) <= l.OperationCount)
}

// At a given rate, each client has one operation per interval, at a random time within it.
func (l *load) awaitSchedule(began time.Time, doneCount int) {
	if l.PerSecond > 0 {
		seconds := (float64(doneCount) + rand.Float64()) * float64(l.ClientCount) / l.PerSecond
		time.Sleep(time.Until(began.Add(time.Duration(seconds * float64(time.Second)))))
	}
}

// Prepares the data and the connections. Returns the operation of each client.
func (l *load) prepare(connections []*clientv3.Client, window context.Context) (operations []func(time.Time)) {
	if l.Endpoint != "" {
		connections = []*clientv3.Client{connect(l.Endpoint)}
	}
	switch l.Op {
	case "list", "range":
		l.fill(connections[0])
	case "kubernetes":
		startAPIServers(l.KeyCount)
	}
	for number := 0; number < l.ClientCount; number++ {
		if client := number; l.Op == "kubernetes" {
			operations = append(operations, func(now time.Time) {
				must(l.requestAsAPIServer(client))
				l.record(now, nil)
			})
		} else {
			operations = append(operations, l.operation(connections[client%len(connections)], window))
		}
	}
	return operations
}

func (l *load) pause() time.Duration {
	return l.PauseMs*time.Millisecond + time.Duration(rand.Float64()*float64(l.JitterMs*time.Millisecond))
}

// Writes the objects of a list that do not exist yet.
func (l *load) fill(client *clientv3.Client) {
	known, err := client.Get(background, l.Prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	must(err)
	var puts []clientv3.Op
	for number := int(known.Count) + 1; number <= l.KeyCount; number++ {
		puts = append(puts, clientv3.OpPut(l.Prefix+strconv.Itoa(number), string(make([]byte, l.ValueBytes))))
		if len(puts) == 50 || number == l.KeyCount {
			_, err = client.Txn(background).Then(puts...).Commit()
			must(err)
			puts = nil
		}
	}
}

func (l *load) figures() map[string]float64 {
	count := float64(len(l.tookMs))
	if count == 0 {
		return map[string]float64{"count": 0, "failedCount": 0}
	}
	sort.Float64s(l.tookMs)
	return map[string]float64{
		"count": count, "failedCount": float64(l.failedCount), "stalePercent": 100 * float64(l.staleCount) / count,
		"perSecond": (count - float64(l.failedCount)) / l.elapsed.Seconds(),
		"p50Ms":     l.tookMs[int(count*0.5)], "p99Ms": l.tookMs[int(count*0.99)],
	}
}

func main() {
	must(json.Unmarshal([]byte(os.Args[1]), &job))
	var connections []*clientv3.Client
	for len(connections) < job.ConnectionCount {
		connections = append(connections, connect(job.Endpoints...))
	}
	window, end := context.WithCancel(background)
	var began time.Time
	var clients sync.WaitGroup
	start := make(chan struct{})
	work := func(l *load, operation func(time.Time)) {
		defer clients.Done()
		<-start
		for doneCount := 0; ; doneCount++ {
			if l.awaitSchedule(began, doneCount); !l.mayBegin(window) {
				break
			}
			operation(time.Now())
			time.Sleep(l.pause())
		}
		l.mutex.Lock()
		defer l.mutex.Unlock()
		l.elapsed = time.Since(began)
	}
	for _, l := range job.Loads {
		for _, operation := range l.prepare(connections, window) {
			clients.Add(1)
			go work(l, operation)
		}
	}
	began = time.Now()
	time.AfterFunc(job.WindowMs*time.Millisecond, end)
	close(start)
	if first := job.Loads[0]; first.Op == "kubernetes" {
		go compactPeriodically(window)
		clients.Wait()
		// A request is complete when the watches have delivered it.
		awaitWatches()
		first.elapsed = time.Since(began)
	}
	clients.Wait()
	var results []map[string]float64
	for _, l := range job.Loads {
		results = append(results, l.figures())
	}
	must(json.NewEncoder(os.Stdout).Encode(results))
}
