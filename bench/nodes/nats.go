// NATS: a key-value bucket of JetStream with three replicas in files. It is written and read by its
// subjects, as the client's Put and Get do: these cannot pipeline, and need a leader to be opened.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	bucketSubject = "$KV.kv."
	askAgainAfter = 100 * time.Millisecond // a server that is not ready may not answer at all
)

type natsSystem struct {
	always    bool // each write is on disk before it is acknowledged
	leader    int  // of the bucket
	mutex     sync.Mutex
	connected [3]jetstream.JetStream
}

func (n *natsSystem) command(i int) *exec.Cmd {
	fsync := ""
	if n.always {
		fsync = ", sync_interval: always"
	}
	return exec.Command(*program, "-c", writeConfig(i, fmt.Sprintf(`server_name: %s
listen: %q
http: %q
jetstream { store_dir: %q%s }
cluster { name: bench, listen: %q, advertise: %q, routes: ["nats://%s", "nats://%s"] }
`, name(i), clients[i], monitors[i], directory(i), fsync, listens[i], dialled[i], dialled[(i+1)%3], dialled[(i+2)%3])))
}

func (n *natsSystem) client(i int) jetstream.JetStream {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.connected[i] == nil {
		until(pollPause, func() error {
			connection, err := nats.Connect(clients[i], nats.IgnoreDiscoveredServers())
			if err == nil {
				n.connected[i], err = jetstream.New(connection, jetstream.WithDefaultTimeout(writeTimeout),
					jetstream.WithPublishAsyncMaxPending(inFlight))
			}
			return err
		})
	}
	return n.connected[i]
}

func (n *natsSystem) form() {
	until(askAgainAfter, func() error {
		soon, cancel := context.WithTimeout(context.Background(), 5*askAgainAfter)
		defer cancel()
		_, err := n.client(0).CreateKeyValue(soon, jetstream.KeyValueConfig{Bucket: "kv", Replicas: 3})
		return err
	})
	until(askAgainAfter, func() error {
		stream, err := n.stream(n.leader)
		if err != nil || stream.Cluster.Leader == name(n.leader) {
			return err
		}
		wish := fmt.Appendf(nil, `{"placement":{"preferred":%q}}`, name(n.leader))
		_, err = n.client(0).Conn().Request("$JS.API.STREAM.LEADER.STEPDOWN.KV_kv", wish, writeTimeout)
		return fmt.Errorf("the leader is %q (asked to step down: %v)", stream.Cluster.Leader, err)
	})
	for i := range n.connected {
		until(pollPause, func() error { _, err := n.get(i, "formed"); return err })
	}
}

func (n *natsSystem) put(i int, key, value string) error {
	_, err := n.client(i).Publish(context.Background(), bucketSubject+key, []byte(value))
	return err
}

func (n *natsSystem) get(i int, key string) (string, error) {
	answer, err := n.client(i).Conn().Request("$JS.API.DIRECT.GET.KV_kv."+bucketSubject+key, nil, askAgainAfter)
	if err != nil {
		return "", err
	}
	if status := answer.Header.Get("Status"); status != "" && status != "404" {
		return "", fmt.Errorf("reading %s: %v", key, answer.Header)
	}
	return string(answer.Data), nil
}

func (n *natsSystem) fill(count int) {
	client, stall := n.client(0), jetstream.WithStallWait(patience)
	answers := make([]jetstream.PubAckFuture, count)
	for k := range answers {
		var err error
		answers[k], err = client.PublishAsync(bucketSubject+key(k), []byte(value(k)), stall)
		must(err)
	}
	late := time.After(patience)
	for _, answer := range answers {
		select {
		case <-answer.Ok():
		case err := <-answer.Err():
			must(err)
		case <-late:
			must(nats.ErrTimeout)
		}
	}
}

type natsStream struct {
	Cluster struct{ Leader string }
	State   struct {
		Last uint64 `json:"last_seq"`
	}
}

// What a server's monitoring says of its own copy; a read may be answered by any server.
func (n *natsSystem) stream(i int) (natsStream, error) {
	answer, err := monitoring.Get("http://" + monitors[i] + "/jsz?accounts=true&streams=true")
	if err != nil {
		return natsStream{}, err
	}
	defer answer.Body.Close()
	var said struct {
		Accounts []struct {
			Streams []natsStream `json:"stream_detail"`
		} `json:"account_details"`
	}
	must(json.NewDecoder(answer.Body).Decode(&said))
	for _, account := range said.Accounts {
		if len(account.Streams) == 1 {
			return account.Streams[0], nil
		}
	}
	return natsStream{}, fmt.Errorf("%s has no bucket", name(i))
}

var monitoring = http.Client{Timeout: patience}

func (n *natsSystem) position(i int) (string, error) {
	stream, err := n.stream(i)
	return fmt.Sprint(stream.State.Last), err
}

func (n *natsSystem) disconnect() {
	monitoring.CloseIdleConnections()
	for i, client := range n.connected {
		if client != nil {
			client.Conn().Close()
		}
		n.connected[i] = nil
	}
}
