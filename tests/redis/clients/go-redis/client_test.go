// Uses go-redis against the server at the URL in the variable URL.
package client

import (
	"fmt"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

type command[T any] interface {
	Result() (T, error)
	Args() []any
}

func expect[T any](t *testing.T, sent command[T], want T) {
	t.Helper()
	if got, err := sent.Result(); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%q returned %v, %v; want %v", sent.Args(), got, err, want)
	}
}

func withEachProtocol(t *testing.T, test func(*testing.T, *redis.Client)) {
	for _, protocol := range []int{2, 3} {
		t.Run(fmt.Sprint("RESP", protocol), func(t *testing.T) {
			options, err := redis.ParseURL(fmt.Sprint(os.Getenv("URL"), "?protocol=", protocol))
			if err != nil {
				t.Fatal(err)
			}
			client := redis.NewClient(options)
			defer client.Close()
			expect(t, client.FlushDB(t.Context()), "OK")
			test(t, client)
		})
	}
}

func TestEveryType(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, client *redis.Client) {
		ctx := t.Context()
		binary := "\x00\xff\r\n"
		expect(t, client.SetNX(ctx, binary, binary, time.Hour), true)
		expect(t, client.Get(ctx, binary), binary)
		expect(t, client.Persist(ctx, binary), true)
		expect(t, client.IncrByFloat(ctx, "cost", 0.5), 0.5)
		expect(t, client.HSet(ctx, "user", "name", "ada"), 1)
		expect(t, client.HGetAll(ctx, "user"), map[string]string{"name": "ada"})
		expect(t, client.RPush(ctx, "turns", "a", "b"), 2)
		expect(t, client.BLPop(ctx, time.Second, "turns"), []string{"turns", "a"})
		expect(t, client.SAdd(ctx, "tags", "x", "x"), 1)
		expect(t, client.SMembers(ctx, "tags"), []string{"x"})
		ranked := []redis.Z{{Score: 1.5, Member: "b"}, {Score: 2, Member: "a"}}
		expect(t, client.ZAdd(ctx, "rank", ranked[1], ranked[0]), 2)
		expect(t, client.ZRangeWithScores(ctx, "rank", 0, -1), ranked)
		entry := redis.XMessage{ID: "1-1", Values: map[string]any{"kind": "start"}}
		expect(t, client.XAdd(ctx, &redis.XAddArgs{Stream: "log", ID: "1-1", Values: entry.Values}), "1-1")
		expect(t, client.XReadStreams(ctx, "log", "0"),
			[]redis.XStream{{Stream: "log", Messages: []redis.XMessage{entry}}})
		if err := client.Get(ctx, "missing").Err(); err != redis.Nil {
			t.Fatalf("a missing key returned %v", err)
		}
	})
}

func TestWatchAbortsOnlyAfterAChange(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, client *redis.Client) {
		ctx := t.Context()
		for changed, want := range map[string]error{"watched": redis.TxFailedErr, "other": nil} {
			got := client.Watch(ctx, func(tx *redis.Tx) error {
				expect(t, client.Incr(ctx, changed), 1)
				_, err := tx.TxPipelined(ctx, func(pipeline redis.Pipeliner) error {
					return pipeline.RPush(ctx, "committed", changed).Err()
				})
				return err
			}, "watched")
			if got != want {
				t.Fatalf("after a change of %q, the transaction returned %v", changed, got)
			}
		}
		expect(t, client.LRange(ctx, "committed", 0, -1), []string{"other"})
	})
}

func TestSubscribe(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, client *redis.Client) {
		ctx := t.Context()
		channel := t.Name()
		subscriber := client.Subscribe(ctx, channel)
		defer subscriber.Close()
		if _, err := subscriber.Receive(ctx); err != nil {
			t.Fatal(err)
		}
		expect(t, client.Publish(ctx, channel, "hello"), 1)
		if message := <-subscriber.Channel(); message.Payload != "hello" {
			t.Fatalf("received %v", message)
		}
	})
}
