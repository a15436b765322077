// Holds a lock, writes while it owns the lock, and watches those writes, through one client that is
// never reconfigured. It prints a line per write and per event, and exits if the lock or the watch ends.
//
// Arguments: endpoints, CA file, certificate, key, user, password.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/pkg/transport"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	files := transport.TLSInfo{TrustedCAFile: os.Args[2], CertFile: os.Args[3], KeyFile: os.Args[4]}
	client := must(clientv3.New(clientv3.Config{
		Endpoints: strings.Split(os.Args[1], ","),
		TLS:       must(files.ClientConfig()),
		Username:  os.Args[5],
		Password:  os.Args[6],
	}))
	// The session must outlast the pause of the rollback, also on a busy machine.
	session := must(concurrency.NewSession(client, concurrency.WithTTL(180)))
	lock := concurrency.NewMutex(session, "app/lock")
	must(0, lock.Lock(context.Background()))
	go func() {
		<-session.Done()
		log.Fatal("the session has ended")
	}()
	events := client.Watch(context.Background(), "app/data/", clientv3.WithPrefix())
	go func() {
		for response := range events {
			for _, event := range must(response.Events, response.Err()) {
				fmt.Printf("event %s@%d\n", event.Kv.Key, event.Kv.ModRevision)
			}
		}
		log.Fatal("the watch has ended")
	}()
	for number := 0; ; number++ {
		time.Sleep(20 * time.Millisecond)
		key := fmt.Sprintf("app/data/%07d", number)
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		response, err := client.Txn(ctx).If(lock.IsOwner()).Then(clientv3.OpPut(key, "")).Commit()
		cancel()
		if err != nil {
			continue
		}
		if !response.Succeeded {
			log.Fatal("the lock is lost")
		}
		fmt.Printf("write %s@%d %d\n", key, response.Header.Revision, time.Now().UnixMilli())
	}
}
