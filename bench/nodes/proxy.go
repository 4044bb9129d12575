// A proxy in front of each node, which can hold back all that goes to or comes from node 0.

package main

import (
	"net"
	"sync"
	"sync/atomic"
)

type proxy struct {
	cutOff atomic.Int64 // the process of node 0, during the cut
	healed chan struct{}
}

func newProxy() *proxy {
	p := &proxy{healed: make(chan struct{})}
	for i, address := range dialled {
		listener, err := net.Listen("tcp", address)
		must(err)
		go func() {
			for {
				caller, err := listener.Accept()
				must(err)
				go p.serve(caller, i)
			}
		}()
	}
	return p
}

func (p *proxy) cut(pid int) { p.cutOff.Store(int64(pid)) }

func (p *proxy) heal() {
	p.cutOff.Store(0)
	close(p.healed)
}

func (p *proxy) serve(caller net.Conn, i int) {
	defer caller.Close()
	crosses := sync.OnceValue(func() bool {
		if i == 0 {
			return true
		}
		end := connection{caller.RemoteAddr().String(), caller.LocalAddr().String()}
		_, found := connectionsOf(int(p.cutOff.Load()))[end]
		return found
	})
	holdBack := func() {
		if p.cutOff.Load() != 0 && crosses() {
			<-p.healed
		}
	}
	holdBack()
	node, err := net.Dial("tcp", listens[i])
	if err != nil {
		return
	}
	pass := func(from, to net.Conn) {
		defer to.Close()
		for buffer := make([]byte, 64<<10); ; {
			count, err := from.Read(buffer)
			holdBack()
			if _, failed := to.Write(buffer[:count]); err != nil || failed != nil {
				return
			}
		}
	}
	go pass(node, caller)
	pass(caller, node)
}
