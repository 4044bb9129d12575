// Three processes of any system: starting and ending them, and waiting for what they have.

package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

const (
	inFlight     = 4000 // writes of fill that are not acknowledged yet
	pipelined    = 1000 // of those, in one pipeline of Redis or Rejoin
	writeTimeout = 2 * time.Second
	pollPause    = 2 * time.Millisecond
)

// Nodes are numbered from 0 here, and from 1 in their names and in tables.
type system interface {
	command(i int) *exec.Cmd // writes the node's config, too
	form()                   // what has to be done once, when all run
	put(i int, key, value string) error
	get(i int, key string) (string, error) // "" where it is not there
	fill(count int)                        // at node 0; returns when all are acknowledged
	position(i int) (string, error)        // how far the node's own copy is
	disconnect()
}

// Of each node: where it listens for nodes, where they dial it, and where clients do.
var listens, dialled, clients, monitors [3]string

// Free ports of a loopback address that is this process's own, so that they stay free.
func chooseAddresses() {
	pid := os.Getpid()
	host := net.IPv4(127, byte(1+pid>>16), byte(pid>>8), byte(pid))
	for _, addresses := range []*[3]string{&listens, &dialled, &clients, &monitors} {
		for i := range addresses {
			probe, err := net.ListenTCP("tcp", &net.TCPAddr{IP: host})
			must(err)
			defer probe.Close()
			addresses[i] = probe.Addr().String()
		}
	}
}

func name(i int) string      { return fmt.Sprintf("n%d", i+1) }
func directory(i int) string { return filepath.Join(*folder, name(i)) }

func writeConfig(i int, text string) string {
	file := directory(i) + ".conf"
	must(os.WriteFile(file, []byte(text), 0o600))
	return file
}

type cluster struct {
	system
	nodes [3]*exec.Cmd
	proxy *proxy
}

func newCluster(s system, withProxy bool) *cluster {
	c := &cluster{system: s}
	chooseAddresses()
	if withProxy {
		c.proxy = newProxy()
	} else {
		dialled = listens
	}
	c.spawn(0, 1, 2)
	c.form()
	until(pollPause, func() error { return c.put(0, "formed", "yes") })
	c.awaitAgreement()
	return c
}

func (c *cluster) pid(i int) int { return c.nodes[i].Process.Pid }

func (c *cluster) spawn(nodes ...int) {
	for _, i := range nodes {
		must(os.MkdirAll(directory(i), 0o700))
		output, err := os.Create(directory(i) + ".log")
		must(err)
		node := c.command(i)
		if node.Stdout == nil {
			node.Stdout = output
		}
		node.Stderr = output
		node.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		must(node.Start())
		must(output.Close())
		c.nodes[i] = node
	}
}

func (c *cluster) end(signal os.Signal, nodes ...int) {
	c.disconnect()
	late := time.AfterFunc(patience, func() { must(fmt.Errorf("a node outlives %q", signal)) })
	defer late.Stop()
	for _, i := range nodes {
		must(c.nodes[i].Process.Signal(signal))
	}
	for _, i := range nodes {
		_ = c.nodes[i].Wait() // to some a signal is an error
	}
}

// What all nodes say, once they say the same.
func alike(ask func(i int) (string, error)) string {
	var said [3]string
	until(pollPause, func() (err error) {
		for i := range said {
			if said[i], err = ask(i); err != nil {
				return err
			}
		}
		if said[0] != said[1] || said[1] != said[2] {
			return fmt.Errorf("the nodes differ: %q", said)
		}
		return nil
	})
	return said[0]
}

func (c *cluster) awaitAgreement() { alike(c.position) }

func (c *cluster) awaitValue(pause time.Duration, i int, key, value string) {
	until(pause, func() error {
		found, err := c.get(i, key)
		if err == nil && found != value {
			return fmt.Errorf("%s has %q at %s", name(i), found, key)
		}
		return err
	})
}
