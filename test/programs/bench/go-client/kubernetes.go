// The traffic of a Kubernetes control plane. An API server stands beside each member, and has one
// connection per resource. It updates an object on the condition of its revision, creates events
// under a lease, gets pods, and watches everything but the events. One API server compacts.
//
// Invariant: each object has one writing client, so a failed condition is an error. So is a write
// that a watch does not deliver.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	compactionInterval = 5 * time.Second
	eventTTLSeconds    = 3600
	namespaceCount     = 50
	// The objects in one transaction of the fill, which must stay below etcd's limit of 1.5 MiB.
	fillBatchCount = 50
	// The time that the watches may take after the last write.
	deliveryTimeMax = 20 * time.Second
)

type resource struct {
	name                string
	perNode, valueBytes int
	// The share of all requests that write this resource.
	percent int

	// One connection per API server.
	connections []*clientv3.Client
	// The latest revision of each object. Events have none, because they are never updated.
	revisions    []int64
	updatedCount atomic.Int64
	// One count per API server.
	deliveredCounts []atomic.Int64
}

var pods = &resource{name: "pods", perNode: 10, valueBytes: 6_000, percent: 25}

// The remaining tenth of the requests get a pod.
var resources = []*resource{
	{name: "leases", perNode: 1, valueBytes: 450, percent: 45},
	pods,
	{name: "minions", perNode: 1, valueBytes: 12_000, percent: 5},
	{name: "events", valueBytes: 700, percent: 15},
}

// Values are slices of these random bytes.
var noise = make([]byte, 32_000)

var eventLease clientv3.LeaseID

func (r *resource) prefix() string {
	return "/registry/" + r.name + "/"
}

func (r *resource) key(number int) string {
	return fmt.Sprintf("%snamespace-%d/object-%07d", r.prefix(), number%namespaceCount, number)
}

func (r *resource) value() string {
	return string(noise[rand.Intn(len(noise)-r.valueBytes):][:r.valueBytes])
}

// Connects the API servers, creates the missing objects and opens the watches.
func startAPIServers(nodeCount int) {
	// The names of events must differ from those of earlier windows.
	rand.Seed(time.Now().UnixNano())
	rand.Read(noise)
	for _, r := range resources {
		for _, endpoint := range job.Endpoints {
			r.connections = append(r.connections, connect(endpoint))
		}
		if r.perNode > 0 {
			r.watch(r.list(nodeCount * r.perNode))
		}
	}
	lease, err := pods.connections[0].Grant(background, eventTTLSeconds)
	must(err)
	eventLease = lease.ID
}

// Finds the revisions of the objects, and creates missing ones in random order. Returns the store's revision.
func (r *resource) list(count int) int64 {
	listed, err := r.connections[0].Get(background, r.prefix(), clientv3.WithPrefix(), clientv3.WithKeysOnly())
	must(err)
	stored := map[string]int64{}
	for _, pair := range listed.Kvs {
		stored[string(pair.Key)] = pair.ModRevision
	}
	r.revisions = make([]int64, count)
	var puts []clientv3.Op
	for _, number := range rand.Perm(count) {
		if r.revisions[number] = stored[r.key(number)]; r.revisions[number] == 0 {
			puts = append(puts, clientv3.OpPut(r.key(number), r.value()))
		}
	}
	if len(puts) == 0 {
		return listed.Header.Revision
	}
	for ; len(puts) > fillBatchCount; puts = puts[fillBatchCount:] {
		_, err = r.connections[0].Txn(background).Then(puts[:fillBatchCount]...).Commit()
		must(err)
	}
	_, err = r.connections[0].Txn(background).Then(puts...).Commit()
	must(err)
	return r.list(count)
}

// Counts the updates after a revision that each API server receives.
func (r *resource) watch(after int64) {
	r.deliveredCounts = make([]atomic.Int64, len(r.connections))
	for server, client := range r.connections {
		responses := client.Watch(background, r.prefix(), clientv3.WithPrefix(), clientv3.WithRev(after+1), clientv3.WithPrevKV(), clientv3.WithProgressNotify())
		go func(delivered *atomic.Int64, last int64) {
			for response := range responses {
				must(response.Err())
				for _, event := range response.Events {
					if event.Kv.ModRevision <= last {
						log.Fatalf("a watch of %s received revision %d after %d", r.name, event.Kv.ModRevision, last)
					}
					last = event.Kv.ModRevision
				}
				delivered.Add(int64(len(response.Events)))
			}
		}(&r.deliveredCounts[server], after)
	}
}

// Compacts to the revision of the previous call, which a key keeps across windows. The first call is
// at the start of the window, so that its work does not fall into the window of another system.
func compactPeriodically(window context.Context) {
	client := pods.connections[0]
	for ; window.Err() == nil; time.Sleep(compactionInterval) {
		mark, err := client.Put(background, "compact_rev_key", "", clientv3.WithPrevKV())
		if err == nil && mark.PrevKv != nil {
			_, err = client.Compact(background, mark.PrevKv.ModRevision)
		}
		must(err)
	}
}

// Makes one request as the client with this number.
func (l *load) requestAsAPIServer(client int) error {
	server := client % len(job.Endpoints)
	roll := rand.Intn(100)
	for _, r := range resources {
		if roll -= r.percent; roll >= 0 {
			continue
		}
		if r.perNode == 0 {
			return r.write(server, rand.Int(), new(int64), clientv3.WithLease(eventLease))
		}
		ownedCount := (len(r.revisions)-1-client)/l.ClientCount + 1
		number := client + l.ClientCount*rand.Intn(ownedCount)
		r.updatedCount.Add(1)
		return r.write(server, number, &r.revisions[number])
	}
	_, err := pods.connections[server].Get(background, pods.key(rand.Intn(len(pods.revisions))))
	return err
}

// Writes an object if it has this revision, and replaces the revision.
func (r *resource) write(server, number int, revision *int64, options ...clientv3.OpOption) error {
	key := r.key(number)
	response, err := r.connections[server].Txn(background).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", *revision)).
		Then(clientv3.OpPut(key, r.value(), options...)).
		Else(clientv3.OpGet(key)).
		Commit()
	if err != nil {
		return err
	}
	if !response.Succeeded {
		return fmt.Errorf("%s does not have revision %d", key, *revision)
	}
	*revision = response.Header.Revision
	return nil
}

// Waits until every watch has delivered every update.
func awaitWatches() {
	deadline := time.Now().Add(deliveryTimeMax)
	for _, r := range resources {
		for server := range r.deliveredCounts {
			for delivered := &r.deliveredCounts[server]; delivered.Load() != r.updatedCount.Load(); {
				if time.Now().After(deadline) {
					log.Fatalf("a watch at %s received %d of %d updates of %s", job.Endpoints[server], delivered.Load(), r.updatedCount.Load(), r.name)
				}
				time.Sleep(time.Millisecond)
			}
		}
	}
}
