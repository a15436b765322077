// The operations of the benchmark's part `operations`. To add one, add an entry.
package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"
)

// How a group differs from requests to one plaintext member. operations.ts describes each.
type feature string

const (
	withV2               feature = "v2"
	withTLS              feature = "tls"
	withClientCerts      feature = "client-certificates"
	withCertificateUsers feature = "certificate-users"
	withPasswords        feature = "passwords"
	withJWT              feature = "jwt"
	withThreeMembers     feature = "three-members"
	withCommands         feature = "commands"
	withEmptyStore       feature = "empty-store"
	withOneWindow        feature = "one-window"
)

// Operations that run in this order on one new cluster.
type group struct {
	Name       string      `json:"name"`
	Features   []feature   `json:"features"`
	Operations []operation `json:"operations"`
}

type operation struct {
	Name string `json:"name"`
	// The smaller size. The larger is ten times that.
	Size int `json:"size"`
	// What is timed, with N for the size.
	Title string `json:"title"`
	// Prepares the input, and ends in a call of repeat.
	run func(n int)
}

// Ten times this is within etcd's default limit of 128 operations per transaction.
const txnOps = 12

var table = []group{
	{"ranges", []feature{}, []operation{
		{"last-key", 1000, "Last of N keys", func(n int) {
			sortedLists(n, 1, clientv3.SortByKey, func(a, b *mvccpb.KeyValue) bool { return bytes.Compare(a.Key, b.Key) < 0 })
		}},
		{"newest-keys", 1000, "Newest 10 of N keys", func(n int) {
			sortedLists(n, 10, clientv3.SortByModRevision, func(a, b *mvccpb.KeyValue) bool { return a.ModRevision < b.ModRevision })
		}},
		{"sort-by-creation", 1000, "List of N keys, sorted by creation", func(n int) {
			sortedLists(n, 0, clientv3.SortByCreateRevision, func(a, b *mvccpb.KeyValue) bool { return a.CreateRevision < b.CreateRevision })
		}},
		{"sort-by-value", 1000, "List of N keys, sorted by value", func(n int) {
			sortedLists(n, 0, clientv3.SortByValue, func(a, b *mvccpb.KeyValue) bool { return bytes.Compare(a.Value, b.Value) < 0 })
		}},
		{"revision-filter", 1000, "Revision filter that keeps 10 of N keys", func(n int) {
			d, kept := stored(n), lesser(10, n)
			d.repeatList(kept, clientv3.WithMinModRev(do(txn(times(kept, d.put)...)).Txn().Header.Revision))
		}},
		{"keys-only", 1000, "List of N keys without values", func(n int) {
			d := stored(n)
			d.values = make([]string, n)
			d.repeatList(n, clientv3.WithKeysOnly())
		}},
		{"count", 1000, "Count of N keys after a write", func(n int) {
			d := stored(n)
			// Each write changes the count, so a server cannot reuse its last result.
			repeat(func() {
				for added, write := range []clientv3.Op{clientv3.OpDelete(d.key(0)), d.put(0)} {
					do(write)
					expect("count", int(measureOp(d.list(clientv3.WithCountOnly())).Get().Count), n-1+added)
				}
			})
		}},
		{"old-list", 1000, "List of N keys, each overwritten three times since its revision", func(n int) {
			d, revision := stored(n), currentRevision()
			for _, value := range generateWith(3, func() int { return 100 }).values {
				d.apply(100, func(i int) clientv3.Op { return clientv3.OpPut(d.key(i), value) })
			}
			d.repeatList(n, clientv3.WithRev(revision))
		}},
		{"old-get", 500, "Get of one of a key's N versions", func(n int) {
			d, revisions, order := generate(n), make([]int64, n), random.Perm(n)
			d.keys = times(n, func(int) string { return d.keys[0] })
			parallel(n, 64, func(i int) { revisions[i] = do(d.put(i)).Put().Header.Revision })
			closedLoop(1, func(_, i int) {
				version := order[i%n]
				d.expectPair(version, do(clientv3.OpGet(d.key(0), clientv3.WithRev(revisions[version]))).Get().Kvs...)
			})
		}},
		{"after-deletes", 1000, "First key after N deleted keys", func(n int) {
			d := stored(n + 1)
			last := do(clientv3.OpGet(d.prefix, clientv3.WithLastKey()...)).Get().Kvs[0].Key
			do(clientv3.OpDelete(d.prefix, clientv3.WithRange(string(last))))
			d.repeatList(1, clientv3.WithLimit(1))
		}},
		{"txn-gets", txnOps, "Txn of N gets", func(n int) {
			d, first := stored(1000), 0
			repeat(func() {
				first += n
				d.expectGets(measureOp(txn(times(n, func(i int) clientv3.Op { return d.get(first + i) })...)).Txn(), first, n)
			})
		}},
		{"txn-ranges", txnOps, "Txn of N ranges of 10 keys", func(n int) {
			sets := times(n, func(int) *dataset { return stored(10) })
			request := txn(times(n, func(i int) clientv3.Op { return sets[i].list() })...)
			repeat(func() {
				responses := measureOp(request).Txn().Responses
				for i, d := range sets {
					d.expectPairs(responses[i].GetResponseRange().Kvs, 10)
				}
			})
		}},
		{"txn-compare", 1000, "Txn that compares a range of N keys and puts another key", func(n int) {
			isUnchanged := clientv3.Compare(clientv3.ModRevision(stored(n).prefix), "<", currentRevision()+1).WithPrefix()
			request := clientv3.OpTxn([]clientv3.Cmp{isUnchanged}, times(1, generate(1).put), nil)
			repeat(func() { expect("success", measureOp(request).Txn().Succeeded, true) })
		}},
		{"txn-put-and-list", 500, "Txn that puts a key and lists N keys", func(n int) {
			d := stored(n)
			repeat(func() { d.expectPairs(measureOp(txn(d.put(0), d.list())).Txn().Responses[1].GetResponseRange().Kvs, n) })
		}},
	}},

	{"writes", []feature{}, []operation{
		{"txn-puts", txnOps, "Txn of N puts", func(n int) {
			repeat(func() {
				d := generate(n)
				measureOp(txn(times(n, d.put)...))
				d.expectStored()
			})
		}},
		{"txn-swaps", txnOps, "Txn of N compare-and-swaps with prev_kv", func(n int) {
			d, version := stored(n), 0
			swaps := times(n, func(i int) clientv3.Op { return d.putWith(i, clientv3.WithPrevKV()) })
			repeat(func() {
				version++
				guards := times(n, func(i int) clientv3.Cmp { return clientv3.Compare(clientv3.Version(d.key(i)), "=", version) })
				responses := measureOp(clientv3.OpTxn(guards, swaps, nil)).Txn().Responses
				d.expectPairs(times(len(responses), func(i int) *mvccpb.KeyValue { return responses[i].GetResponsePut().PrevKv }), n)
			})
		}},
		{"txn-nested", txnOps / 2, "Txn of N txns that each nest another", func(n int) {
			repeat(func() {
				d := generate(2 * n)
				create := func(i int, more ...clientv3.Op) clientv3.Op {
					isNew := clientv3.Compare(clientv3.Version(d.key(i)), "=", 0)
					return clientv3.OpTxn([]clientv3.Cmp{isNew}, append(more, d.put(i)), []clientv3.Op{d.get(i)})
				}
				measureOp(txn(times(n, func(i int) clientv3.Op { return create(2*i, create(2*i+1)) })...))
				d.expectStored()
			})
		}},
		{"txn-deletes", txnOps, "Txn of N range deletes", func(n int) {
			repeat(func() {
				d := stored(n)
				measureOp(txn(times(n, func(i int) clientv3.Op { return clientv3.OpDelete(d.key(i), clientv3.WithPrefix()) })...))
				d.expectDeleted()
			})
		}},
		{"delete", 5, "Delete with prev_kv, N clients", func(n int) {
			repeat(func() {
				d := stored(500)
				remove := func(i int) {
					d.expectPair(i, must(via(i).Delete(background, d.key(i), clientv3.WithPrevKV())).PrevKvs...)
				}
				measure(len(d.keys), func() { parallel(len(d.keys), n, remove) })
				d.expectDeleted()
			})
		}},
		{"delete-range", 500, "Delete of N keys", func(n int) {
			repeat(func() {
				d := stored(n)
				expect("number of deleted keys", int(measureOp(d.deletion()).Del().Deleted), n)
				d.expectDeleted()
			})
		}},
		{"delete-range-prev-kv", 500, "Delete of N keys with prev_kv", func(n int) {
			repeat(func() {
				d := stored(n)
				d.expectPairs(measureOp(d.deletion(clientv3.WithPrevKV())).Del().PrevKvs, n)
				d.expectDeleted()
			})
		}},
		{"large-put", 100_000, "Put of N bytes", largePuts},
		{"large-get", 100_000, "Get of N bytes", func(n int) {
			d := generateLarge(n)
			d.apply(1, d.put)
			closedLoop(1, func(_, i int) { d.expectPair(i, do(d.get(i)).Get().Kvs...) })
		}},
		{"gzip-put", 10_000, "Put of N bytes with gzip", func(n int) {
			generateLarge(n).writeNewKeys(1, func(_ int, key, value string) {
				request := pb.PutRequest{Key: []byte(key), Value: []byte(value)}
				must(pb.NewKVClient(channel(0)).Put(background, &request, grpc.UseCompressor(gzip.Name)))
			})
		}},
		{"gzip-list", 500, "List of N keys, requested with gzip", func(n int) {
			d, options := stored(n), []grpc.CallOption{grpc.UseCompressor(gzip.Name), grpc.MaxCallRecvMsgSize(1 << 30)}
			request := pb.RangeRequest{Key: []byte(d.prefix), RangeEnd: []byte(d.end())}
			list := func() []*mvccpb.KeyValue {
				return must(pb.NewKVClient(channel(0)).Range(background, &request, options...)).Kvs
			}
			repeat(func() { d.expectPairs(measured(list), n) })
		}},
	}},

	{"leases", []feature{}, []operation{
		// This entry is first, because the others leave more than N leases.
		{"lease-list", 500, "List of N leases", func(n int) {
			count := func() int { return len(must(via(0).Leases(background)).Leases) }
			parallel(n-count(), 64, func(i int) { grant(i, hourSeconds) })
			repeat(func() { expect("number of leases", measured(count), n) })
		}},
		{"lease-grant", 5, "Lease grant, N clients", func(n int) {
			closedLoop(n, func(client, i int) { grant(client, hourSeconds+int64(i%1000)) })
		}},
		{"lease-ttl", 5, "Time-to-live, N clients", timesToLive},
		{"lease-keys", 500, "Time-to-live of a lease with N keys", func(n int) {
			lease := grant(0, hourSeconds)
			generate(n).store(clientv3.WithLease(lease))
			closedLoop(1, func(int, int) {
				expect("number of keys", len(must(via(0).TimeToLive(background, lease, clientv3.WithAttachedKeys())).Keys), n)
			})
		}},
		{"lease-revoke", 100, "Revocation of one of N leases, 16 clients", func(n int) {
			repeat(func() {
				d := generate(n)
				leases := d.storeLeased(hourSeconds)
				measure(n, func() { parallel(n, 16, func(i int) { must(via(i).Revoke(background, leases[i])) }) })
				d.expectDeleted()
			})
		}},
		{"lease-revoke-keys", 500, "Revocation of a lease with N keys", func(n int) {
			repeat(func() {
				lease := grant(0, hourSeconds)
				d := generate(n).store(clientv3.WithLease(lease))
				measure(1, func() { must(via(0).Revoke(background, lease)) })
				d.expectDeleted()
			})
		}},
		{"mutex", 10, "Hand-off of the client's mutex, N sessions", func(n int) {
			handOffs(n, func(session *concurrency.Session, name string, hold func()) {
				mutex := concurrency.NewMutex(session, name)
				check(mutex.Lock(background))
				hold()
				check(mutex.Unlock(background))
			})
		}},
		{"election", 10, "Hand-off in the client's election, N sessions", func(n int) {
			handOffs(n, func(session *concurrency.Session, name string, hold func()) {
				election := concurrency.NewElection(session, name)
				check(election.Campaign(background, corpus[:200]))
				hold()
				check(election.Resign(background))
			})
		}},
		{"lock-service", 10, "Hand-off in the Lock service, N sessions", func(n int) {
			handOffs(n, func(session *concurrency.Session, name string, hold func()) {
				service := v3lockpb.NewLockClient(session.Client().ActiveConnection())
				lock := must(service.Lock(background, &v3lockpb.LockRequest{Name: []byte(name), Lease: int64(session.Lease())}))
				hold()
				must(service.Unlock(background, &v3lockpb.UnlockRequest{Key: lock.Key}))
			})
		}},
		{"election-service", 10, "Hand-off in the Election service, N sessions", func(n int) {
			handOffs(n, func(session *concurrency.Session, name string, hold func()) {
				service := v3electionpb.NewElectionClient(session.Client().ActiveConnection())
				request := v3electionpb.CampaignRequest{Name: []byte(name), Lease: int64(session.Lease()), Value: []byte(corpus[:200])}
				leader := must(service.Campaign(background, &request)).Leader
				hold()
				must(service.Resign(background, &v3electionpb.ResignRequest{Leader: leader}))
			})
		}},
		{"stm", 2, "STM that increments 2 of 20 counters, N clients", func(n int) {
			d, order := generate(20), random.Perm(1000)
			d.apply(batchPuts, func(i int) clientv3.Op { return clientv3.OpPut(d.key(i), "0") })
			repeat(func() {
				left := 2 * saturate(n, func(client, i int) {
					first := order[i%len(order)]
					must(concurrency.NewSTM(via(client), func(stm concurrency.STM) error {
						for _, key := range []string{d.key(first), d.key(first + 1 + i%19)} {
							stm.Put(key, strconv.Itoa(must(strconv.Atoi(stm.Get(key)))+1))
						}
						return nil
					}))
				})
				for _, counter := range do(d.list()).Get().Kvs {
					left -= must(strconv.Atoi(string(counter.Value)))
				}
				expect("number of lost increments", left, 0)
			})
		}},
	}},

	{"expiry", []feature{withOneWindow}, []operation{
		{"lease-expiry", 300, "Expiry of N leases, from the first deadline", func(n int) {
			const ttlSeconds = 2
			repeat(func() {
				d := generate(n)
				deletions := watch(0, d.prefix, clientv3.WithPrefix(), clientv3.WithFilterPut())
				firstDeadline := time.After(ttlSeconds * time.Second)
				d.storeLeased(ttlSeconds)
				<-firstDeadline
				measure(1, func() { deletions.takeLast(n) })
				d.expectDeleted()
			})
		}},
	}},

	{"watches", []feature{}, []operation{
		{"watch-create", 1000, "Creation of one of N watches on a stream", func(n int) {
			d := generate(n)
			repeat(func() {
				s, ids := openStream(), []int64{}
				measure(n, func() { ids = s.create(d.keys...) })
				s.expectEvent(d, n-1)
				s.cancel(ids)
				s.close()
			})
		}},
		{"watch-cancel", 1000, "Cancellation of one of N watches on a stream", func(n int) {
			d := generate(n)
			repeat(func() {
				s := openStream()
				ids := s.create(d.keys...)
				measure(n, func() { s.cancel(ids) })
				s.close()
			})
		}},
		{"watch-streams", 200, "Opening and closing one of N watch streams", func(n int) {
			d, streams := generate(n), make([]stream, n)
			repeat(func() {
				measure(n, func() {
					parallel(n, 16, func(i int) { streams[i] = openStream(); streams[i].create(d.key(i)) })
					streams[0].expectEvent(d, 0)
					parallel(n, 1, func(i int) { streams[i].close() })
					// Closing has no response, but the server reads this request after it.
					currentRevision()
				})
			})
		}},
		{"watch-replay", 500, "Replay of N events", func(n int) { replays(n) }},
		{"watch-replay-prev-kv", 500, "Replay of N events with prev_kv", func(n int) { replays(n, clientv3.WithPrevKV()) }},
		{"watch-resume-keys", 50, "Resumption of N key watches", func(n int) { resumptions(n) }},
		{"watch-resume-prefixes", 50, "Resumption of N prefix watches", func(n int) { resumptions(n, clientv3.WithPrefix()) }},
		{"watch-prev-kv", 5, "Event with prev_kv, N watchers", deliveries},
		{"watch-delete", 500, "Delete of N keys, until a watch with prev_kv has them", func(n int) {
			repeat(func() {
				d := stored(n)
				w := watch(1, d.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV())
				d.expectPairs(measured(func() []*mvccpb.KeyValue { do(d.deletion()); return w.takeLast(n) }), n)
			})
		}},
		{"watch-idle", 1000, "Put beside N idle watches, 16 clients", func(n int) {
			openStream().create(generate(n).keys...)
			puts(16)
		}},
		{"watch-progress", 1000, "Progress request on a stream with N watches", func(n int) {
			s, revision := openStream(), currentRevision()
			s.create(generate(n).keys...)
			closedLoop(1, func(int, int) {
				check(s.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}))
				expect("revision", must(s.Recv()).Header.Revision, revision)
			})
		}},
	}},

	{"http", []feature{}, []operation{
		{"connect", 2, "Connection for one get, N clients", connects},
		{"json-put", 5, "JSON put, N clients", func(n int) { generate(1000).writeNewKeys(n, gatewayPut) }},
		// A limit that is new in each request keeps a cache of responses from serving these reads.
		{"json-get", 5, "JSON get, N clients", func(n int) {
			d := stored(1000)
			closedLoop(n, func(_, i int) {
				d.expectPair(i, pairsInJSON(gateway("kv/range", encode(object{"key": []byte(d.key(i)), "limit": i})))...)
			})
		}},
		{"json-list", 500, "JSON list of N keys", func(n int) {
			d, limit := stored(n), n
			repeat(func() {
				limit++
				request := encode(object{"key": []byte(d.prefix), "range_end": []byte(d.end()), "limit": limit})
				d.expectPairs(pairsInJSON(measured(func() []byte { return gateway("kv/range", request) })), n)
			})
		}},
		{"json-large-put", 100_000, "JSON put of N bytes", func(n int) { generateLarge(n).writeNewKeys(1, gatewayPut) }},
		{"json-txn", txnOps, "JSON txn of N puts", func(n int) {
			repeat(func() {
				d := generate(n)
				request := encode(object{"success": times(n, func(i int) object { return object{"request_put": pairObject(d.key(i), d.value(i))} })})
				measure(1, func() { gateway("kv/txn", request) })
				d.expectStored()
			})
		}},
		{"json-watch", 200, "One of N puts, until a JSON watch has it", func(n int) {
			repeat(func() {
				d := generate(n)
				d.expectPairs(d.measureJSONWatch(func() { d.apply(10, d.put) }), n)
			})
		}},
		{"metrics", 1, "/metrics, N clients", func(n int) { pageLoads(n, "/metrics", "etcd_server_has_leader 1") }},
		{"health", 1, "/health, N clients", func(n int) { pageLoads(n, "/health", `"health":"true"`) }},
		{"readyz", 1, "/readyz, N clients", func(n int) { pageLoads(n, "/readyz", "ok") }},
		{"status", 1, "Status, N clients", func(n int) {
			closedLoop(n, func(client, _ int) {
				status := must(pb.NewMaintenanceClient(channel(client)).Status(background, &pb.StatusRequest{}))
				expect("leader", status.Leader, status.Header.MemberId)
			})
		}},
		{"member-list", 1, "Member list, N clients", func(n int) {
			closedLoop(n, func(client, _ int) {
				expect("number of members", len(must(via(client).MemberList(background)).Members), 1)
			})
		}},
	}},

	{"v2", []feature{withV2}, []operation{
		{"v2-set", 5, "v2 set, N clients", func(n int) {
			d := generate(20_000)
			closedLoop(n, func(_, i int) { d.expectPair(i, pairsInV2(v2Set(d.key(i), d.value(i)))...) })
		}},
		// The unused parameter and the set keep a cache of responses from serving these reads.
		{"v2-get", 5, "v2 get, N clients", func(n int) {
			d := generate(500).storeV2()
			closedLoop(n, func(_, i int) { d.expectPair(i, pairsInV2(v2(http.MethodGet, d.key(i)+"?unused="+strconv.Itoa(i)))...) })
		}},
		{"v2-list", 300, "v2 recursive, sorted list of N keys", func(n int) {
			d := generate(n).storeV2()
			repeat(func() {
				v2Set(d.key(0), d.value(0))
				d.expectPairs(pairsInV2(measured(func() []byte { return v2(http.MethodGet, d.prefix+"?sorted=true&recursive=true") })), n)
			})
		}},
		{"v2-delete", 200, "v2 recursive delete of N keys", func(n int) {
			repeat(func() {
				d := generate(n).storeV2()
				measure(1, func() { v2(http.MethodDelete, d.prefix+"?recursive=true") })
				response := startHTTP(http.MethodGet, "/v2/keys"+d.key(n-1), nil)
				expect("status of a deleted key", response.StatusCode, http.StatusNotFound)
				check(response.Body.Close())
			})
		}},
	}},

	{"tls", []feature{withTLS}, []operation{
		{"tls-connect", 2, "TLS connection for one get, N clients", connects},
		{"tls-get", 5, "Get over TLS, N clients", gets},
		{"tls-list", 500, "List of N keys over TLS", func(n int) { stored(n).repeatList(n) }},
		{"tls-large-put", 100_000, "Put of N bytes over TLS", largePuts},
	}},

	{"mtls", []feature{withTLS, withClientCerts, withCertificateUsers}, []operation{
		{"mtls-connect", 2, "mTLS connection for one get, N clients", connects},
		{"mtls-get", 5, "Get as a certificate's user, N clients", gets},
		{"mtls-put", 5, "Put as a certificate's user, N clients", puts},
	}},

	{"cluster", []feature{withTLS, withClientCerts, withThreeMembers}, []operation{
		{"cluster-get", 5, "Get from three members with mTLS, N clients", gets},
		{"cluster-put", 5, "Put to three members with mTLS, N clients", puts},
		{"cluster-large-put", 100_000, "Put of N bytes to three members with mTLS", largePuts},
		{"cluster-lease-ttl", 5, "Time-to-live from three members with mTLS, N clients", timesToLive},
	}},

	{"auth", []feature{withPasswords}, []operation{
		{"login", 1, "Repeated login, N clients", logins},
		{"token-get", 5, "Get with a token, N clients", gets},
		{"token-put", 5, "Put with a token, N clients", puts},
		{"token-watch", 5, "Event with prev_kv, N watchers with a token", deliveries},
		{"rbac-get", 100, "Get by a user with N permissions, 16 clients", func(n int) {
			d := stored(n)
			connection := connectWithRoles(d)
			closedLoop(16, func(_, i int) { d.expectPair(i, must(connection.Get(background, d.key(i))).Kvs...) })
		}},
		{"rbac-txn", 100, "Txn of 128 gets by a user with N permissions", func(n int) {
			d := stored(n)
			connection, request := connectWithRoles(d), txn(times(128, d.get)...)
			send := func() *clientv3.TxnResponse { return must(connection.Do(background, request)).Txn() }
			repeat(func() { d.expectGets(measured(send), 0, 128) })
		}},
	}},

	{"users", []feature{withPasswords, withOneWindow}, []operation{
		{"first-login", 1, "First login of a user, N clients", func(n int) {
			admin, anonymous := connectAs("root"), connectAs("")
			repeat(func() {
				names := times(n, func(int) string { return uniqueName(random.Int()) })
				parallel(n, n, func(i int) { must(admin.UserAdd(background, names[i], secret)) })
				measure(n, func() { parallel(n, n, func(i int) { logIn(anonymous, names[i]) }) })
			})
		}},
		{"user-add", 1, "Addition of a user, N clients", func(n int) {
			admin, anonymous := connectAs("root"), connectAs("")
			repeat(func() {
				logIn(anonymous, uniqueName(saturate(n, func(_, i int) { must(admin.UserAdd(background, uniqueName(i), secret)) })))
			})
		}},
		{"role-grant", 90, "Grant of one of a role's N permissions", func(n int) {
			admin, role, d := connectAs("root"), uniqueName(0), generate(n)
			repeat(func() {
				addRole(admin, role, user)
				measure(n, func() { parallel(n, 1, func(i int) { allow(admin, role, d.key(i)) }) })
				expect("number of permissions", len(must(admin.RoleGet(background, role)).Perm), n)
				must(admin.RoleDelete(background, role))
			})
		}},
	}},

	{"jwt", []feature{withPasswords, withJWT}, []operation{
		{"jwt-login", 1, "Repeated login for a JWT, N clients", logins},
		{"jwt-get", 5, "Get with a JWT, N clients", gets},
	}},

	{"commands", []feature{withCommands}, []operation{
		{"kvorum-get", 1000, "`kvorum get` of N bytes", func(n int) { commandGets(n, job.Tools.Native) }},
		{"etcdctl-get", 1000, "`etcdctl get` of N bytes", func(n int) { commandGets(n, job.Tools.Etcdctl) }},
		{"etcdctl-list", 2000, "`etcdctl get --prefix` of N keys", func(n int) {
			d := stored(n)
			repeat(func() {
				d.expectPairs(pairsInLines(bytes.NewReader(job.Tools.Etcdctl.measure("get", d.prefix, "--prefix")), n, ""), n)
			})
		}},
		{"kvorum-list-json", 2000, "`kvorum get --prefix -w json` of N keys", func(n int) { commandJSONLists(n, job.Tools.Native) }},
		{"etcdctl-list-json", 2000, "`etcdctl get --prefix -w json` of N keys", func(n int) { commandJSONLists(n, job.Tools.Etcdctl) }},
		{"etcdctl-txn", txnOps, "`etcdctl txn` of N puts", func(n int) {
			repeat(func() {
				d := generate(n)
				lines := times(n, func(i int) string { return fmt.Sprintf("put %s %q\n", d.key(i), d.value(i)) })
				script := fmt.Sprintf("create(%q) = \"0\"\n\n%s\n\n", d.key(0), strings.Join(lines, ""))
				measure(1, func() { job.Tools.Etcdctl.run(script, "txn") })
				d.expectStored()
			})
		}},
		{"etcdctl-watch", 1000, "`etcdctl watch --rev` of N events", func(n int) {
			since, d := fmt.Sprint("--rev=", currentRevision()+1), stored(n)
			repeat(func() {
				var pairs []*mvccpb.KeyValue
				read := func(stdout io.Reader) { pairs = pairsInLines(stdout, n, "PUT") }
				measure(1, func() { job.Tools.Etcdctl.during(read, "watch", d.prefix, "--prefix", since) })
				d.expectPairs(pairs, n)
			})
		}},
		{"etcdctl-mirror", 100, "`etcdctl make-mirror` of N keys", func(n int) {
			d := stored(n)
			repeat(func() {
				target := generate(0).prefix
				w, pairs := watch(0, target, clientv3.WithPrefix()), []*mvccpb.KeyValue{}
				args := []string{"make-mirror", job.Endpoints[0], "--prefix", d.prefix, "--dest-prefix", target}
				measure(1, func() { job.Tools.Etcdctl.during(func(io.Reader) { pairs = w.takeLast(n) }, args...) })
				for _, pair := range pairs {
					pair.Key = append([]byte(d.prefix), pair.Key[len(target):]...)
				}
				d.expectPairs(pairs, n)
			})
		}},
	}},

	{"snapshots", []feature{withCommands, withEmptyStore}, []operation{
		{"etcdutl-status", 5000, "`etcdutl snapshot status` of N keys", func(n int) { snapshotStatuses(n, saveOverGRPC, job.Tools.Etcdutl) }},
		{"kvorum-status", 5000, "`kvorum snapshot status` of N keys", func(n int) { snapshotStatuses(n, saveNatively, job.Tools.NativeOffline) }},
		{"etcdutl-restore", 5000, "`etcdutl snapshot restore` of N keys", func(n int) { snapshotRestores(n, saveOverGRPC, job.Tools.Etcdutl) }},
		{"kvorum-restore", 5000, "`kvorum snapshot restore` of N keys", func(n int) { snapshotRestores(n, saveNatively, job.Tools.NativeOffline) }},
	}},
}
