// What the kernel has counted of processes, folders and connections.

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

const (
	headerBytes  = 52 // of a segment: IPv4, and TCP with timestamps
	ticksASecond = 100
)

// The number behind a label; 0 where the label is not there.
func numberAfter(text, label string) float64 {
	_, behind, found := strings.Cut(text, label)
	if !found {
		return 0
	}
	var number int64
	_, err := fmt.Sscanf(behind, "%d", &number)
	must(err)
	return float64(number)
}

func ofProcess(pid int, file string) string {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	must(err)
	return string(text)
}

func residentBytes(pid int) float64 {
	bytes := 1024 * numberAfter(ofProcess(pid, "status"), "VmRSS:")
	if bytes == 0 {
		must(errors.New("a node has ended"))
	}
	return bytes
}

func processorTime(pid int) (seconds float64) {
	text := ofProcess(pid, "stat")
	for _, field := range strings.Fields(text[strings.LastIndexByte(text, ')'):])[12:14] {
		ticks, err := strconv.ParseFloat(field, 64) // utime, stime
		must(err)
		seconds += ticks / ticksASecond
	}
	return seconds
}

func diskBytes(directory string) (total float64) {
	must(filepath.Walk(directory, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			total += float64(info.Sys().(*syscall.Stat_t).Blocks * 512)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}))
	return total
}

type connection struct{ local, peer string }

// The connections of these processes, with their bytes in both directions, headers included.
func connectionsOf(pids ...int) map[connection]float64 {
	text, err := exec.Command("ss", "-tinpHO", "state", "connected").Output()
	must(err)
	found := map[connection]float64{}
	for line := range strings.Lines(string(text)) {
		if slices.Contains(pids, int(numberAfter(line, ",pid="))) {
			words := strings.Fields(asIPv4.Replace(line))
			segments := numberAfter(line, " segs_out:") + numberAfter(line, " segs_in:")
			found[connection{words[3], words[4]}] = headerBytes*segments +
				numberAfter(line, " bytes_sent:") + numberAfter(line, " bytes_received:")
		}
	}
	return found
}

var asIPv4 = strings.NewReplacer("[::ffff:", "", "]", "")

// Those of which they have both ends, once each.
func bytesBetween(pids ...int) map[connection]float64 {
	all, found := connectionsOf(pids...), map[connection]float64{}
	for one, bytes := range all {
		if _, both := all[connection{one.peer, one.local}]; both && one.local < one.peer {
			found[one] = bytes
		}
	}
	return found
}
