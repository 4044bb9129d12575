// Runs closed-loop Redis clients on loopback, checks every reply, and prints the result as JSON.
//
// usage: load WORKLOAD CLIENTS DURATION PORT...
package main

import (
	"bufio"
	"crypto/sha1"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"runtime"
	"sort"
	"strconv"
	"strings"
	"time"
)

const unlock = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"

// A step sends a request and expects exactly this reply. An iteration runs all steps in turn.
type step struct{ request, reply string }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func encode(words ...string) string {
	request := fmt.Sprintf("*%d\r\n", len(words))
	for _, word := range words {
		request += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	return request
}

// plan returns one client's preparation and iteration. Each client has a key of its own.
func plan(workload, key string) (preparation step, iteration []step) {
	const ok = "+OK\r\n"
	// Two values alternate, so that every write changes the key.
	writes := func(suffix, reply string, options ...string) (steps []step) {
		for _, letter := range []string{"a", "b"} {
			words := append([]string{"SET", key, strings.Repeat(letter, 100)}, options...)
			steps = append(steps, step{encode(words...) + suffix, reply})
		}
		return steps
	}
	create := step{encode("SET", key, ""), ok}
	switch workload {
	case "ordinary":
		return create, writes("", ok)
	case "exclusive":
		return create, writes("", ok, "XX")
	case "round-trip":
		return create, writes(encode("WAIT", "1", "0"), ok+":1\r\n")
	case "lock":
		hash := fmt.Sprintf("%x", sha1.Sum([]byte(unlock)))
		return step{encode("SCRIPT", "LOAD", unlock), "$40\r\n" + hash + "\r\n"}, []step{
			{encode("SET", key, "token", "NX", "PX", "60000"), ok},
			{encode("EVALSHA", hash, "1", key, "token"), ":1\r\n"},
		}
	}
	panic("unknown workload " + workload)
}

// run returns the milliseconds that each step took.
func run(workload, key, port string, end time.Time) (latencies []float64) {
	connection := must(net.Dial("tcp", "127.0.0.1:"+port))
	defer connection.Close()
	input := bufio.NewReader(connection)
	perform := func(s step) {
		must(io.WriteString(connection, s.request))
		for rest := s.reply; rest != ""; {
			line := must(input.ReadString('\n'))
			if !strings.HasPrefix(rest, line) {
				log.Fatalf("%q got the reply %q", s.request, line)
			}
			rest = rest[len(line):]
		}
	}
	preparation, iteration := plan(workload, key)
	perform(preparation)
	for time.Now().Before(end) {
		for _, s := range iteration {
			begin := time.Now()
			perform(s)
			latencies = append(latencies, time.Since(begin).Seconds()*1000)
		}
	}
	return latencies
}

func main() {
	runtime.GOMAXPROCS(1) // leaves the other cores to the nodes
	workload, clients, ports := os.Args[1], must(strconv.Atoi(os.Args[2])), os.Args[4:]
	begin := time.Now()
	end := begin.Add(must(time.ParseDuration(os.Args[3])))
	results := make(chan []float64)
	for number := 0; number < clients; number++ {
		key, port := fmt.Sprint(workload, ":", number), ports[number%len(ports)]
		go func() { results <- run(workload, key, port, end) }()
	}
	var all []float64
	for number := 0; number < clients; number++ {
		all = append(all, <-results...)
	}
	rate := float64(len(all)) / time.Since(begin).Seconds()
	sort.Float64s(all)
	figures := map[string]float64{"rate": rate, "median": all[len(all)/2], "p99": all[len(all)*99/100]}
	fmt.Println(string(must(json.Marshal(figures))))
}
