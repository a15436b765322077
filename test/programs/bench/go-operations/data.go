// The keys and values of the operations. They depend only on the seed, and resemble those of
// Kubernetes: keys are long and share prefixes, and values are compressible JSON of mixed sizes.
package main

import (
	"fmt"
	"math/rand"
	"strconv"
	"strings"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

// All keys are below this prefix.
const rootPrefix = "/registry/"

// Values are slices of a text of this size.
const corpusBytes = 1_500_000

// Puts per transaction when a dataset is stored.
const batchPuts = 50

var (
	resources = []string{"pods", "leases", "events", "deployments", "persistentvolumeclaims", "networking.k8s.io/networkpolicies"}
	services  = []string{"api", "billing-worker", "image-resizer", "log-collector", "notification-gateway", "session-cache"}

	random       *rand.Rand
	corpus       string
	datasetCount int
)

func pick(names []string) string { return names[random.Intn(len(names))] }

func seedData() {
	random = rand.New(rand.NewSource(job.Seed))
	var text []byte
	for len(text) < corpusBytes {
		text = fmt.Appendf(text, `{"app":"%s","digest":"%016x","replicas":%d},`, pick(services), random.Uint64(), random.Intn(50))
	}
	corpus = string(text)
}

// Pairs below a prefix of their own. The keys are in random order.
type dataset struct {
	prefix       string
	keys, values []string
	slots        map[string]int
}

// Of 100 values, 70 have up to 0.5 kB, 27 up to 3 kB and 3 up to 16 kB.
func mixedBytes() int {
	low, high := 100, 500
	if percentile := random.Intn(100); percentile >= 97 {
		low, high = 3_000, 16_000
	} else if percentile >= 70 {
		low, high = 500, 3_000
	}
	return low + random.Intn(high-low)
}

func generate(count int) *dataset { return generateWith(count, mixedBytes) }

// Returns a few pairs whose values have the given size.
func generateLarge(valueBytes int) *dataset { return generateWith(8, func() int { return valueBytes }) }

func generateWith(count int, valueBytes func() int) *dataset {
	datasetCount++
	d := &dataset{prefix: fmt.Sprintf("%s%s-%d.%d/", rootPrefix, job.Operation, job.Size, datasetCount), slots: map[string]int{}}
	for slot := 0; slot < count; slot++ {
		key := fmt.Sprintf("%s%s/%s-production-%02d/%s-%016x", d.prefix, pick(resources), pick(services), random.Intn(20), pick(services), random.Uint64())
		size := valueBytes()
		// A value starts with an object, because a command would take a leading hyphen for a flag.
		start := strings.LastIndexByte(corpus[:1+random.Intn(corpusBytes-size)], '{')
		d.keys, d.values, d.slots[key] = append(d.keys, key), append(d.values, corpus[start:start+size]), slot
	}
	return d
}

// Any number selects a pair, because the numbers wrap around.
func (d *dataset) key(i int) string   { return d.keys[i%len(d.keys)] }
func (d *dataset) value(i int) string { return d.values[i%len(d.keys)] }
func (d *dataset) end() string        { return clientv3.GetPrefixRangeEnd(d.prefix) }

func (d *dataset) get(i int) clientv3.Op { return clientv3.OpGet(d.key(i)) }
func (d *dataset) put(i int) clientv3.Op { return d.putWith(i) }

func (d *dataset) putWith(i int, options ...clientv3.OpOption) clientv3.Op {
	return clientv3.OpPut(d.key(i), d.value(i), options...)
}

func (d *dataset) list(options ...clientv3.OpOption) clientv3.Op {
	return clientv3.OpGet(d.prefix, append(options, clientv3.WithPrefix())...)
}

func (d *dataset) deletion(options ...clientv3.OpOption) clientv3.Op {
	return clientv3.OpDelete(d.prefix, append(options, clientv3.WithPrefix())...)
}

// Applies one operation per pair, in transactions of batchSize operations.
func (d *dataset) apply(batchSize int, op func(i int) clientv3.Op) *dataset {
	parallel((len(d.keys)+batchSize-1)/batchSize, 8, func(batch int) {
		first := batch * batchSize
		do(txn(times(lesser(batchSize, len(d.keys)-first), func(i int) clientv3.Op { return op(first + i) })...))
	})
	return d
}

func (d *dataset) store(options ...clientv3.OpOption) *dataset {
	return d.apply(batchPuts, func(i int) clientv3.Op { return d.putWith(i, options...) })
}

func stored(count int) *dataset { return generate(count).store() }

// Checks that the pairs are count different pairs of the dataset.
func (d *dataset) expectPairs(pairs []*mvccpb.KeyValue, count int) {
	expect("number of pairs", len(pairs), count)
	seen := make(map[int]bool, count)
	for _, pair := range pairs {
		slot := d.slots[string(pair.Key)]
		d.expectPair(slot, pair)
		seen[slot] = true
	}
	expect("number of different keys", len(seen), count)
}

// Checks that the pairs are exactly pair i.
func (d *dataset) expectPair(i int, pairs ...*mvccpb.KeyValue) {
	expect("number of pairs", len(pairs), 1)
	// The comparison does not copy the bytes, as the call would.
	if string(pairs[0].Key) != d.key(i) || string(pairs[0].Value) != d.value(i) {
		expect("key", string(pairs[0].Key), d.key(i))
		expect("value", string(pairs[0].Value), d.value(i))
	}
}

func (d *dataset) expectStored() { d.expectPairs(do(d.list()).Get().Kvs, len(d.keys)) }

func (d *dataset) expectDeleted() {
	expect("number of remaining keys", do(d.list(clientv3.WithCountOnly())).Get().Count, 0)
}

// Has closed-loop clients write the dataset's values to new keys. Reads the last one of each window.
func (d *dataset) writeNewKeys(clientCount int, write func(client int, key, value string)) {
	newKey := func(i int) string { return d.key(i) + "." + strconv.Itoa(i) }
	repeat(func() {
		last := saturate(clientCount, func(client, i int) { write(client, newKey(i), d.value(i)) })
		pairs := do(clientv3.OpGet(newKey(last))).Get().Kvs
		expect("number of pairs", len(pairs), 1)
		expect("stored value", string(pairs[0].Value), d.value(last))
	})
}
