// Redis: node 0 is the primary of two replicas, each with an append-only file.

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"
)

type redisSystem struct {
	fsync     string
	mutex     sync.Mutex
	connected [3]*redis.Client
}

func (r *redisSystem) command(i int) *exec.Cmd {
	host, port, _ := strings.Cut(listens[i], ":")
	// By default a primary waits 5 s for more replicas before it sends its state to one.
	config := fmt.Sprintf(`bind %s
port %s
dir %q
save ""
appendonly yes
appendfsync %s
repl-diskless-sync-delay 0
`, host, port, directory(i), r.fsync)
	if i > 0 {
		config += "replicaof " + strings.Replace(dialled[0], ":", " ", 1) + "\n"
	}
	return exec.Command(*program, writeConfig(i, config))
}

func (r *redisSystem) client(i int) *redis.Client {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.connected[i] == nil {
		// The client's pauses after a refused connection would count as the server's start.
		until(pollPause, func() error {
			probe, err := net.Dial("tcp", listens[i])
			if err != nil {
				return err
			}
			return probe.Close()
		})
		r.connected[i] = redis.NewClient(&redis.Options{Addr: listens[i], MaxRetries: -1, ReadTimeout: writeTimeout})
	}
	return r.connected[i]
}

// So that the first write goes to replicas that follow, and not into their first copy.
func (r *redisSystem) form() { alike(r.position) }

func (r *redisSystem) put(i int, key, value string) error {
	return r.client(i).Set(context.Background(), key, value, 0).Err()
}

func (r *redisSystem) get(i int, key string) (string, error) {
	found, err := r.client(i).Get(context.Background(), key).Result()
	if errors.Is(err, redis.Nil) {
		return "", nil
	}
	return found, err
}

func (r *redisSystem) fill(count int) {
	var writers sync.WaitGroup
	for writer := range inFlight / pipelined {
		writers.Go(func() {
			for first := writer * pipelined; first < count; first += inFlight {
				pipeline := r.client(0).Pipeline()
				for k := first; k < min(first+pipelined, count); k++ {
					pipeline.Set(context.Background(), key(k), value(k), 0)
				}
				_, err := pipeline.Exec(context.Background())
				must(err)
			}
		})
	}
	writers.Wait()
}

func (r *redisSystem) position(i int) (string, error) {
	info := r.client(i).InfoMap(context.Background(), "replication")
	return info.Item("Replication", "master_replid") + " " + info.Item("Replication", "master_repl_offset"), info.Err()
}

func (r *redisSystem) disconnect() {
	for i, client := range r.connected {
		if client != nil {
			client.Close()
		}
		r.connected[i] = nil
	}
}

// Does what Sentinel does when the primary is gone, and when it is back.
type promotingRedis struct{ redisSystem }

func (r *promotingRedis) follow(i int, primary string) {
	host, port, _ := strings.Cut(primary, ":")
	must(r.client(i).Do(context.Background(), "replicaof", host, port).Err())
}

func (r *promotingRedis) failOver() {
	must(r.client(1).Do(context.Background(), "replicaof", "no", "one").Err())
	r.follow(2, dialled[1])
}

func (r *promotingRedis) takeBack() { r.follow(0, dialled[1]) }
