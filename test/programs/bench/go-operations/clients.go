// The ways to reach a cluster: gRPC, HTTP and the command line tools.
package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
	"go.etcd.io/etcd/pkg/transport"
	"google.golang.org/grpc"
)

// The user without the role root. Its name is the common name of the benchmark's certificate.
const user = "node"

// The password of every user.
const secret = "benchmark-password"

var background = context.Background()

// All clients of an operation share these.
var connections [4]*clientv3.Client

func has(wanted feature) bool {
	for _, each := range job.Features {
		if each == wanted {
			return true
		}
	}
	return false
}

func hostOf(endpoint string) string { return must(url.Parse(endpoint)).Host }

// Waits until the members listen. gRPC would wait a second before it dials again.
func awaitMembers(endpoints ...string) {
	for len(endpoints) > 0 {
		if socket, err := net.Dial("tcp", hostOf(endpoints[0])); err == nil {
			socket.Close()
			endpoints = endpoints[1:]
		} else {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

func clientTLS() *tls.Config {
	if !has(withTLS) {
		return nil
	}
	files := transport.TLSInfo{TrustedCAFile: job.TLS.CaFile, CertFile: job.TLS.CertFile, KeyFile: job.TLS.KeyFile}
	return must(files.ClientConfig())
}

// Opens a connection, and logs in unless the name is empty.
func connectAs(name string) *clientv3.Client {
	config := clientv3.Config{Endpoints: job.Endpoints, TLS: clientTLS(), Username: name, Password: secret}
	return must(clientv3.New(config))
}

func openConnections() {
	name := ""
	if has(withPasswords) {
		name = user
	}
	parallel(len(connections), len(connections), func(i int) {
		connections[i] = connectAs(name)
		must(connections[i].Get(background, rootPrefix))
	})
}

func via(client int) *clientv3.Client     { return connections[client%len(connections)] }
func channel(client int) *grpc.ClientConn { return via(client).ActiveConnection() }

func do(op clientv3.Op) clientv3.OpResponse { return must(via(0).Do(background, op)) }

func measureOp(op clientv3.Op) clientv3.OpResponse {
	return measured(func() clientv3.OpResponse { return do(op) })
}

func txn(ops ...clientv3.Op) clientv3.Op { return clientv3.OpTxn(nil, ops, nil) }

func currentRevision() int64 { return do(clientv3.OpGet(rootPrefix)).Get().Header.Revision }

func sendPut(client int, key, value string) { must(via(client).Put(background, key, value)) }

func grant(client int, seconds int64) clientv3.LeaseID {
	lease := must(via(client).Grant(background, seconds))
	expect("TTL", lease.TTL, seconds)
	return lease.ID
}

// A watch of etcd's client on a key or a range.
type watcher struct {
	responses clientv3.WatchChan
	cancel    func()
}

// Returns when the server has confirmed the watch.
func watch(client int, key string, options ...clientv3.OpOption) watcher {
	life, cancel := context.WithCancel(background)
	options = append([]clientv3.OpOption{clientv3.WithCreatedNotify()}, options...)
	responses := via(client).Watch(life, key, options...)
	expect("confirmation of a watch", (<-responses).Created, true)
	return watcher{responses, cancel}
}

// Waits for count events. Returns their pairs, or the previous pairs of events that have one.
func (w watcher) take(count int) (pairs []*mvccpb.KeyValue) {
	for len(pairs) < count {
		response, isOpen := <-w.responses
		check(response.Err())
		expect("state of a watch", isOpen, true)
		for _, event := range response.Events {
			if event.PrevKv != nil {
				pairs = append(pairs, event.PrevKv)
			} else {
				pairs = append(pairs, event.Kv)
			}
		}
	}
	return pairs
}

// Like take, and then cancels the watch.
func (w watcher) takeLast(count int) []*mvccpb.KeyValue {
	defer w.cancel()
	return w.take(count)
}

// A Watch call without etcd's client, which would wait for each creation before it sends the next.
type stream struct {
	pb.Watch_WatchClient
	close func()
}

func openStream() stream {
	life, cancel := context.WithCancel(background)
	return stream{must(pb.NewWatchClient(channel(0)).Watch(life)), cancel}
}

func (s stream) pipeline(count int, request func(i int) *pb.WatchRequest) []*pb.WatchResponse {
	go func() {
		for i := 0; i < count; i++ {
			check(s.Send(request(i)))
		}
	}()
	return times(count, func(int) *pb.WatchResponse { return must(s.Recv()) })
}

// Creates a watch for each key, and returns their IDs. Every second watch is on a prefix.
func (s stream) create(keys ...string) []int64 {
	responses := s.pipeline(len(keys), func(i int) *pb.WatchRequest {
		request := pb.WatchCreateRequest{Key: []byte(keys[i])}
		if i%2 != 0 {
			request.RangeEnd = []byte(clientv3.GetPrefixRangeEnd(keys[i]))
		}
		return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &request}}
	})
	return times(len(keys), func(i int) int64 {
		expect("confirmation of a watch", responses[i].Created && !responses[i].Canceled, true)
		return responses[i].WatchId
	})
}

func (s stream) cancel(ids []int64) {
	for _, response := range s.pipeline(len(ids), func(i int) *pb.WatchRequest {
		request := pb.WatchCancelRequest{WatchId: ids[i]}
		return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &request}}
	}) {
		expect("confirmation of a cancellation", response.Canceled, true)
	}
}

// Checks that the stream reports a put of pair i.
func (s stream) expectEvent(d *dataset, i int) {
	do(d.put(i))
	events := must(s.Recv()).Events
	expect("number of events", len(events), 1)
	d.expectPair(i, events[0].Kv)
}

// Keeps a connection per client. Go's default keeps two.
var httpClient = http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}

func startHTTP(method, path string, body []byte) *http.Response {
	request := must(http.NewRequest(method, job.Endpoints[0]+path, bytes.NewReader(body)))
	if method == http.MethodPut {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	} else if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	return must(httpClient.Do(request))
}

// Returns the body of a successful response.
func callHTTP(method, path string, body []byte) []byte {
	response := startHTTP(method, path, body)
	defer response.Body.Close()
	text := must(io.ReadAll(response.Body))
	if response.StatusCode/100 != 2 {
		log.Fatalf("%s %s failed with %s: %s", method, path, response.Status, text)
	}
	return text
}

// A JSON object. The encoder writes its byte slices in base64, as the gateway expects.
type object = map[string]any

func encode(request object) []byte { return must(json.Marshal(request)) }

func decode[T any](text []byte) (value T) {
	check(json.Unmarshal(text, &value))
	return value
}

func gateway(path string, body []byte) []byte { return callHTTP(http.MethodPost, "/v3/"+path, body) }

// The gateway's revisions are strings, which mvccpb.KeyValue cannot decode.
type jsonPair struct{ Key, Value []byte }

func (p jsonPair) pair() *mvccpb.KeyValue { return &mvccpb.KeyValue{Key: p.Key, Value: p.Value} }

func pairsInJSON(text []byte) []*mvccpb.KeyValue {
	list := decode[struct{ Kvs []jsonPair }](text).Kvs
	return times(len(list), func(i int) *mvccpb.KeyValue { return list[i].pair() })
}

func v2(method, target string) []byte { return callHTTP(method, "/v2/keys"+target, nil) }

func v2Set(key, value string) []byte {
	return callHTTP(http.MethodPut, "/v2/keys"+key, []byte("value="+url.QueryEscape(value)))
}

type v2Tree struct {
	Dir        bool
	Key, Value string
	Nodes      []v2Tree
}

func (tree v2Tree) leaves() (pairs []*mvccpb.KeyValue) {
	for _, child := range tree.Nodes {
		pairs = append(pairs, child.leaves()...)
	}
	if tree.Dir {
		return pairs
	}
	return []*mvccpb.KeyValue{{Key: []byte(tree.Key), Value: []byte(tree.Value)}}
}

func pairsInV2(text []byte) []*mvccpb.KeyValue {
	return decode[struct{ Node v2Tree }](text).Node.leaves()
}

// A program and its first arguments.
type tool []string

func (t tool) command(args ...string) *exec.Cmd {
	command := exec.Command(t[0], t[1:]...)
	command.Args = append(command.Args, args...)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return command
}

// Runs the tool to its end, and returns its stdout.
func (t tool) run(stdin string, args ...string) []byte {
	command := t.command(args...)
	command.Stdin = strings.NewReader(stdin)
	stdout, err := command.Output()
	if exit, hasRun := err.(*exec.ExitError); hasRun {
		log.Fatalf("%v failed with %v: %s", command, exit, exit.Stderr)
	}
	return must(stdout, err)
}

func (t tool) measure(args ...string) []byte {
	return measured(func() []byte { return t.run("", args...) })
}

// Runs a command that has no end, and kills it when the function returns.
func (t tool) during(use func(stdout io.Reader), args ...string) {
	command := t.command(args...)
	stdout := must(command.StdoutPipe())
	check(command.Start())
	use(stdout)
	check(command.Process.Kill())
	// The error reports the kill.
	_ = command.Wait()
}

// Reads count pairs in etcdctl's default format, in which a header line may precede each pair.
func pairsInLines(stdout io.Reader, count int, header string) []*mvccpb.KeyValue {
	lines := bufio.NewScanner(stdout)
	lines.Buffer(make([]byte, 1<<16), corpusBytes)
	next := func() []byte {
		expect("presence of another line", lines.Scan(), true)
		return append([]byte(nil), lines.Bytes()...)
	}
	return times(count, func(int) *mvccpb.KeyValue {
		if header != "" {
			expect("header", string(next()), header)
		}
		return &mvccpb.KeyValue{Key: next(), Value: next()}
	})
}
