// The parts that several entries of the table share.
package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sort"
	"strconv"
	"sync/atomic"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// The TTL of a lease that must outlast its operation.
const hourSeconds = 3600

// Prepares a new cluster: enables authentication if it has users, and sends common requests.
func warmUp() {
	if has(withPasswords) || has(withCertificateUsers) {
		enableAuthentication()
	}
	openConnections()
	d := generate(500)
	closedLoop(16, func(client, i int) {
		exists := clientv3.Compare(clientv3.CreateRevision(d.key(i)), ">", 0)
		must(via(client).Txn(background).If(exists).Then(d.get(i)).Else(d.put(i)).Commit())
		sendPut(client, d.key(i), d.value(i))
		must(via(client).Get(background, d.key(i), clientv3.WithRange(d.end()), clientv3.WithLimit(int64(i%4+1))))
	})
}

func enableAuthentication() {
	admin := connectAs("")
	for _, name := range []string{user, "root"} {
		must(admin.UserAdd(background, name, secret))
		addRole(admin, name, name)
	}
	allow(admin, user, rootPrefix)
	must(admin.AuthEnable(background))
	openConnections()
	_, err := via(0).Get(background, "forbidden")
	expect("error outside the user's permissions", fmt.Sprint(err), rpctypes.ErrPermissionDenied.Error())
}

func addRole(admin *clientv3.Client, role, holder string) {
	must(admin.RoleAdd(background, role))
	must(admin.UserGrantRole(background, holder, role))
}

func allow(admin *clientv3.Client, role, prefix string) {
	readWrite := clientv3.PermissionType(clientv3.PermReadWrite)
	must(admin.RoleGrantPermission(background, role, prefix, clientv3.GetPrefixRangeEnd(prefix), readWrite))
}

// Returns a name for a user or a role that no other row has.
func uniqueName(number int) string { return fmt.Sprintf("%s-%d-%d", job.Operation, job.Size, number) }

func logIn(anonymous *clientv3.Client, name string) {
	request := pb.AuthenticateRequest{Name: name, Password: secret}
	response := must(pb.NewAuthClient(anonymous.ActiveConnection()).Authenticate(background, &request))
	expect("presence of a token", response.Token != "", true)
}

func logins(n int) {
	anonymous := connectAs("")
	closedLoop(n, func(int, int) { logIn(anonymous, user) })
}

// Returns the connection of a user who has one permission per key, spread over 30 roles.
func connectWithRoles(d *dataset) *clientv3.Client {
	const roleCount = 30
	admin, name := connectAs("root"), uniqueName(0)
	must(admin.UserAdd(background, name, secret))
	parallel(roleCount, 8, func(i int) { addRole(admin, uniqueName(i), name) })
	parallel(len(d.keys), 8, func(i int) { allow(admin, uniqueName(i%roleCount), d.key(i)) })
	return connectAs(name)
}

func gets(n int) {
	d := stored(1000)
	closedLoop(n, func(client, i int) { d.expectPair(i, must(via(client).Get(background, d.key(i))).Kvs...) })
}

func puts(n int)      { generate(1000).writeNewKeys(n, sendPut) }
func largePuts(n int) { generateLarge(n).writeNewKeys(1, sendPut) }

func connects(n int) {
	d, host, transport := stored(1000), hostOf(job.Endpoints[0]), grpc.WithInsecure()
	if has(withTLS) {
		transport = grpc.WithTransportCredentials(credentials.NewTLS(clientTLS()))
	}
	closedLoop(n, func(_, i int) {
		connection := must(grpc.Dial(host, transport))
		d.expectPair(i, must(pb.NewKVClient(connection).Range(background, &pb.RangeRequest{Key: []byte(d.key(i))})).Kvs...)
		check(connection.Close())
	})
}

// Repeats a range request that must return count of the dataset's pairs.
func (d *dataset) repeatList(count int, options ...clientv3.OpOption) {
	repeat(func() { d.expectPairs(measureOp(d.list(options...)).Get().Kvs, count) })
}

// Repeats a range request in descending order. isLess is the ascending order of the target.
func sortedLists(n, limit int, target clientv3.SortTarget, isLess func(a, b *mvccpb.KeyValue) bool) {
	d := stored(n)
	wanted := do(d.list()).Get().Kvs
	sort.Slice(wanted, func(i, j int) bool { return isLess(wanted[j], wanted[i]) })
	request := d.list(clientv3.WithSort(target, clientv3.SortDescend), clientv3.WithLimit(int64(limit)))
	if limit == 0 {
		limit = n
	}
	repeat(func() {
		pairs := measureOp(request).Get().Kvs
		d.expectPairs(pairs, lesser(limit, n))
		for i, pair := range pairs {
			expect("order of the pairs", isLess(pair, wanted[i]) || isLess(wanted[i], pair), false)
		}
	})
}

// Checks a transaction of count gets, of the pairs from first on.
func (d *dataset) expectGets(response *clientv3.TxnResponse, first, count int) {
	expect("number of responses", len(response.Responses), count)
	for i, each := range response.Responses {
		d.expectPair(first+i, each.GetResponseRange().Kvs...)
	}
}

// Stores each pair with a lease of its own.
func (d *dataset) storeLeased(seconds int64) []clientv3.LeaseID {
	leases := make([]clientv3.LeaseID, len(d.keys))
	parallel(len(leases), 64, func(i int) { leases[i] = grant(i, seconds) })
	d.apply(batchPuts, func(i int) clientv3.Op { return d.putWith(i, clientv3.WithLease(leases[i])) })
	return leases
}

func timesToLive(n int) {
	leases := generate(100).storeLeased(hourSeconds)
	closedLoop(n, func(client, i int) {
		expect("granted TTL", must(via(client).TimeToLive(background, leases[i%len(leases)])).GrantedTTL, hourSeconds)
	})
}

// Has n sessions contend for a lock. withLock acquires it, calls hold, and releases it.
func handOffs(n int, withLock func(session *concurrency.Session, name string, hold func())) {
	name := generate(0).prefix + "lock"
	sessions := times(n, func(i int) *concurrency.Session {
		return must(concurrency.NewSession(via(i), concurrency.WithTTL(hourSeconds)))
	})
	var isHeld atomic.Bool
	closedLoop(n, func(client, _ int) {
		withLock(sessions[client], name, func() {
			expect("presence of another holder", isHeld.Swap(true), false)
			// A round trip gives a second holder time to appear.
			must(via(client).Get(background, name, clientv3.WithSerializable()))
			isHeld.Store(false)
		})
	})
}

// Stores n pairs, and updates each in small transactions. The option starts a watch at the first update.
func updated(n int) (*dataset, clientv3.OpOption) {
	d := stored(n)
	since := clientv3.WithRev(currentRevision() + 1)
	return d.apply(5, d.put), since
}

func replays(n int, options ...clientv3.OpOption) {
	d, since := updated(n)
	options = append(options, since, clientv3.WithPrefix())
	repeat(func() {
		d.expectPairs(measured(func() []*mvccpb.KeyValue { return watch(0, d.prefix, options...).takeLast(n) }), n)
	})
}

// Each of n watches misses one of 10 n events, and all resume at once.
func resumptions(n int, options ...clientv3.OpOption) {
	d, since := updated(10 * n)
	options = append(options, since)
	resume := func(i int) { d.expectPair(10*i, watch(i, d.key(10*i), options...).takeLast(1)...) }
	repeat(func() { measure(1, func() { parallel(n, n, resume) }) })
}

func deliveries(n int) {
	const eventCount = 200
	d := stored(eventCount)
	watchers := times(n, func(i int) watcher { return watch(i, d.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV()) })
	received := make([][]*mvccpb.KeyValue, n)
	repeat(func() {
		measure(n*eventCount, func() {
			d.apply(1, d.put)
			parallel(n, n, func(i int) { received[i] = watchers[i].take(eventCount) })
		})
		for _, pairs := range received {
			d.expectPairs(pairs, eventCount)
		}
	})
}

func pairObject(key, value string) object { return object{"key": []byte(key), "value": []byte(value)} }

func gatewayPut(_ int, key, value string) { gateway("kv/put", encode(pairObject(key, value))) }

// Measures writes until a watch of the gateway has an event per pair, and returns the events' pairs.
func (d *dataset) measureJSONWatch(write func()) (pairs []*mvccpb.KeyValue) {
	request := object{"create_request": object{"key": []byte(d.prefix), "range_end": []byte(d.end())}}
	body := startHTTP(http.MethodPost, "/v3/watch", encode(request)).Body
	defer body.Close()
	reader := bufio.NewReaderSize(body, 1<<16)
	lines := [][]byte{must(reader.ReadBytes('\n'))}
	measure(len(d.keys), func() {
		go write()
		// Decoding would add the client's CPU time to the measurement, so it happens afterwards.
		for missing := len(d.keys); missing > 0; {
			line := must(reader.ReadBytes('\n'))
			lines, missing = append(lines, line), missing-bytes.Count(line, []byte(`"mod_revision"`))
		}
	})
	type result struct{ Events []struct{ Kv jsonPair } }
	for _, line := range lines {
		for _, event := range decode[struct{ Result result }](line).Result.Events {
			pairs = append(pairs, event.Kv.pair())
		}
	}
	return pairs
}

func (d *dataset) storeV2() *dataset {
	parallel(len(d.keys), 64, func(i int) { v2Set(d.key(i), d.value(i)) })
	return d
}

func pageLoads(n int, path, part string) {
	closedLoop(n, func(int, int) {
		expect("presence of "+part, bytes.Contains(callHTTP(http.MethodGet, path, nil), []byte(part)), true)
	})
}

func commandGets(n int, t tool) {
	d := generateLarge(n)
	do(d.put(0))
	repeat(func() { expect("output", string(t.measure("get", d.key(0))), d.key(0)+"\n"+d.value(0)+"\n") })
}

func commandJSONLists(n int, t tool) {
	d := stored(n)
	repeat(func() { d.expectPairs(pairsInJSON(t.measure("get", d.prefix, "--prefix", "--write-out=json")), n) })
}

// Saves a snapshot through etcd's API, and so in etcd's format.
func saveOverGRPC(path string) {
	file := must(os.Create(path))
	must(io.Copy(file, must(via(0).Snapshot(background))))
	check(file.Close())
}

func saveNatively(path string) { job.Tools.Native.run("", "snapshot", "save", path) }

func snapshotOf(n int, save func(path string)) (*dataset, string) {
	d, path := stored(n), filepath.Join(job.Spare.Directory, "snapshot")
	save(path)
	return d, path
}

func snapshotStatuses(n int, save func(path string), t tool) {
	// etcd before 3.6 includes the records of its other buckets.
	const otherRecordsMax = 20
	_, path := snapshotOf(n, save)
	repeat(func() {
		found := decode[struct{ TotalKey int }](t.measure("snapshot", "status", path, "--write-out=json")).TotalKey
		expect("range of the key count "+strconv.Itoa(found), n <= found && found <= n+otherRecordsMax, true)
	})
}

// Only the first restored directory is checked, because that takes the start of a member.
func snapshotRestores(n int, save func(path string), t tool) {
	d, path := snapshotOf(n, save)
	args := append([]string{"snapshot", "restore", path}, job.Spare.RestoreFlags...)
	t.run("", args...)
	job.Spare.Server.during(func(io.Reader) {
		awaitMembers(job.Spare.Endpoint)
		restored := must(clientv3.NewFromURL(job.Spare.Endpoint))
		d.expectPairs(must(restored.Do(background, d.list())).Get().Kvs, n)
		check(restored.Close())
	})
	repeat(func() {
		check(os.RemoveAll(job.Spare.DataDir))
		t.measure(args...)
	})
}
