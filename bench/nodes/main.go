// Starts one cluster of three nodes, measures one thing, and prints the figures as a line of JSON.
// scripts/bench nodes runs it; README.md says how each figure is made.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"time"
)

const patience = time.Minute

var (
	setup     = flag.String("setup", "", "a system, and how it is set up")
	figure    = flag.String("figure", "", "what to measure")
	program   = flag.String("program", "", "the system's server")
	embedded  = flag.String("embedded", "", "the program embedded_node")
	folder    = flag.String("folder", "", "an empty one, for the nodes' files")
	idleAfter = flag.Duration("idle-after", 0, "from the last write until idle bytes are counted")
	idleFor   = flag.Duration("idle-for", time.Minute, "for how long they are")
)

var setups = map[string]system{
	"rejoin":         &rejoinSystem{},
	"rejoin-library": &rejoinSystem{library: true},
	"nats":           &natsSystem{},
	"nats-always":    &natsSystem{always: true},
	"nats-follower":  &natsSystem{always: true, leader: 1},
	"redis":          &redisSystem{fsync: "everysec"},
	"redis-always":   &redisSystem{fsync: "always"},
	"redis-promoted": &promotingRedis{redisSystem{fsync: "always"}},
}

type figures map[string]float64

var measures = map[string]func(*cluster) figures{
	"writes": writes, "latency": latency, "start": start, "size": size, "idle": idle, "cut": cut,
}

// The nodes end with this program, however it ends.
func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Tries again and again, and ends the program with the last error when patience is over.
func until(pause time.Duration, try func() error) {
	for begin := time.Now(); ; time.Sleep(pause) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(begin) > patience {
			log.Fatalf("after %v: %v", patience, err)
		}
	}
}

// Tells the script that the processors are free for another cluster.
func sayWaiting() { fmt.Println("waiting") }

func main() {
	flag.Parse()
	log.SetFlags(0)
	log.SetPrefix(*setup + ", " + *figure + ": ")
	if setups[*setup] == nil || measures[*figure] == nil || *folder == "" {
		log.Fatal("no such setup or figure, or no folder; see scripts/bench nodes --help")
	}
	c := newCluster(setups[*setup], *figure == "cut")
	found := measures[*figure](c)
	c.end(os.Kill, 0, 1, 2)
	must(json.NewEncoder(os.Stdout).Encode(found))
}
