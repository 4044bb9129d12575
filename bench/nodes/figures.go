// The work that all systems do, and what is measured of it. Times are in seconds, sizes in bytes.

package main

import (
	"fmt"
	"log"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	writtenKeys = 50_000
	heldKeys    = 100_000
	timedWrites = 1000
	rest        = time.Second // before a clock starts
)

func key(i int) string { return fmt.Sprintf("key-%016d", i) }

// 100 letters that look random.
func value(i int) string {
	state := uint64(i)
	var text [100]byte
	for k := range text {
		state = state*6364136223846793005 + 1442695040888963407
		text[k] = byte('a' + (state>>33)%26)
	}
	return string(text[:])
}

// Reads the last key that was filled in, and every 250th before it, at each node.
func (c *cluster) check(count int) {
	for k := count - 1; k >= 0; k -= 250 {
		if alike(func(i int) (string, error) { return c.get(i, key(k)) }) != value(k) {
			log.Fatalf("%s is not as it was written", key(k))
		}
	}
}

func (c *cluster) hold() {
	c.fill(heldKeys)
	c.awaitAgreement()
	c.check(heldKeys)
	c.disconnect()
}

func (c *cluster) sum(of func(pid int) float64) float64 {
	return of(c.pid(0)) + of(c.pid(1)) + of(c.pid(2))
}

func writes(c *cluster) figures {
	time.Sleep(rest)
	before, begin := c.sum(processorTime), time.Now()
	c.fill(writtenKeys)
	found := figures{"rate": writtenKeys / time.Since(begin).Seconds()}
	c.awaitAgreement()
	found["everywhere"] = time.Since(begin).Seconds()
	found["processor"] = c.sum(processorTime) - before
	c.check(writtenKeys)
	return found
}

func latency(c *cluster) figures {
	time.Sleep(rest)
	times := make([]float64, timedWrites)
	for i := range times {
		k, v := key(i), value(i)
		var writer sync.WaitGroup
		begin := time.Now()
		writer.Go(func() { must(c.put(0, k, v)) })
		c.awaitValue(0, 2, k, v)
		times[i] = time.Since(begin).Seconds()
		writer.Wait()
	}
	slices.Sort(times)
	return figures{"median": times[timedWrites/2], "p99": times[timedWrites*99/100]}
}

func start(c *cluster) figures {
	c.hold()
	again := func(nodes ...int) float64 {
		time.Sleep(rest)
		c.end(syscall.SIGTERM, nodes...)
		begin := time.Now()
		c.spawn(nodes...)
		c.awaitValue(pollPause, nodes[0], key(heldKeys-1), value(heldKeys-1))
		took := time.Since(begin).Seconds()
		c.awaitAgreement()
		c.check(heldKeys)
		return took
	}
	return figures{"one": again(2), "all": again(0, 1, 2)}
}

func size(c *cluster) figures {
	time.Sleep(rest)
	found := figures{"empty": c.sum(residentBytes) / 3}
	c.hold()
	sayWaiting()
	time.Sleep(10 * time.Second)
	found["memory"] = c.sum(residentBytes) / 3
	for i := range c.nodes {
		found["disk"] += diskBytes(directory(i)) / 3
	}
	return found
}

func idle(c *cluster) figures {
	c.hold()
	sayWaiting()
	time.Sleep(*idleAfter)
	before := bytesBetween(c.pid(0), c.pid(1), c.pid(2))
	time.Sleep(*idleFor)
	after := bytesBetween(c.pid(0), c.pid(1), c.pid(2))
	total := 0.0
	for _, bytes := range after {
		total += bytes
	}
	for connection, bytes := range before {
		if _, lasted := after[connection]; !lasted {
			log.Fatalf("the connection %s ended, and its count with it", connection)
		}
		total -= bytes
	}
	if len(before) < 2 {
		log.Fatal("the nodes are not connected")
	}
	must(c.put(0, "awake", "yes"))
	c.awaitAgreement()
	return figures{"bytes": total / idleFor.Minutes()}
}
