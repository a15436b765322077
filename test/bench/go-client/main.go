// A closed-loop load on etcd's Go client, for go-client.ts. The only argument is a job in JSON.
// The result is one line of JSON. Any failed request ends the program.
package main

import (
	"context"
	"encoding/json"
	"log"
	"math/rand"
	"os"
	"sort"
	"strconv"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type job struct {
	Endpoints       []string
	IsPut           bool
	ConnectionCount int
	ClientCount     int
	KeyCount        int
	ValueBytes      int
	WindowMs        int
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Sends one request after another until the deadline, and returns their durations in microseconds.
func (j job) work(client *clientv3.Client, seed int64, deadline time.Time) (micros []int) {
	random := rand.New(rand.NewSource(seed))
	value := string(make([]byte, j.ValueBytes))
	for began := time.Now(); began.Before(deadline); began = time.Now() {
		key := "go/" + strconv.Itoa(random.Intn(j.KeyCount))
		request := clientv3.OpGet(key)
		if j.IsPut {
			request = clientv3.OpPut(key, value)
		}
		_, err := client.Do(context.Background(), request)
		must(err)
		micros = append(micros, int(time.Since(began).Microseconds()))
	}
	return micros
}

func main() {
	var j job
	must(json.Unmarshal([]byte(os.Args[1]), &j))
	var connections []*clientv3.Client
	for len(connections) < j.ConnectionCount {
		client, err := clientv3.New(clientv3.Config{Endpoints: j.Endpoints})
		must(err)
		// The client connects at its first request.
		_, err = client.Get(context.Background(), "go")
		must(err)
		connections = append(connections, client)
	}
	deadline := time.Now().Add(time.Duration(j.WindowMs) * time.Millisecond)
	results := make(chan []int)
	for number := 0; number < j.ClientCount; number++ {
		client, seed := connections[number%len(connections)], deadline.UnixNano()+int64(number)
		go func() { results <- j.work(client, seed, deadline) }()
	}
	var micros []int
	for number := 0; number < j.ClientCount; number++ {
		micros = append(micros, <-results...)
	}
	sort.Ints(micros)
	result := map[string]int{"count": len(micros), "p99Micros": micros[len(micros)*99/100]}
	must(json.NewEncoder(os.Stdout).Encode(result))
}
