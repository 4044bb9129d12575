// Rejoin: registers of one map in a durable space, through the admin socket.

package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os/exec"
	"sync"
	"time"
)

type rejoinSystem struct {
	library bool // node 0 is library/embedded_node.cpp, which fills itself
	orders  io.Writer
	reports io.Reader
	mutex   sync.Mutex
	unused  [3][]*adminConnection
}

type adminConnection struct {
	net.Conn
	answers *bufio.Reader
}

type adminAnswer struct {
	OK          bool
	JSON, Token string
	Error       struct{ Code, Message string }
}

// Keys and values have nothing that JSON escapes.
const (
	applyRequest = `{"command":"apply","space":"kv","ops":[{"op":"set","path":"/kv/%s","value":"%s"}]%s}` + "\n"
	untilDurable = `,"wait":{"durable":true}`
	untilApplied = `,"wait":{"durable":false}`
)

func (r *rejoinSystem) command(i int) *exec.Cmd {
	peers := ""
	for j := range i {
		peers += fmt.Sprintf("%s = 'tcp://%s'\n", name(j), dialled[j])
	}
	config := writeConfig(i, fmt.Sprintf(`name = %q
listen = "tcp://%s"
directory = %q
plaintext_links = true  # as in the other systems
members = ["n1", "n2", "n3"]
[peers]
%s[[spaces]]
name = "kv"
`, name(i), listens[i], directory(i), peers))
	if !r.library || i != 0 {
		return exec.Command(*program, "node", "--config", config)
	}
	node := exec.Command(*embedded, config)
	var err error
	r.orders, err = node.StdinPipe()
	must(err)
	r.reports, err = node.StdoutPipe()
	must(err)
	return node
}

func (r *rejoinSystem) form() {}

func (r *rejoinSystem) connect(i int) (*adminConnection, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if unused := r.unused[i]; len(unused) > 0 {
		r.unused[i] = unused[:len(unused)-1]
		return unused[len(unused)-1], nil
	}
	socket, err := net.Dial("unix", directory(i)+"/admin.sock")
	if err != nil {
		return nil, err
	}
	return &adminConnection{socket, bufio.NewReaderSize(socket, 32<<10)}, nil
}

func (r *rejoinSystem) ask(i int, request string, arguments ...any) (answer adminAnswer, err error) {
	admin, err := r.connect(i)
	if err != nil {
		return answer, err
	}
	must(admin.SetDeadline(time.Now().Add(writeTimeout)))
	var line []byte
	if _, err = fmt.Fprintf(admin, request, arguments...); err == nil {
		line, err = admin.answers.ReadSlice('\n')
	}
	if err != nil {
		admin.Close()
		return answer, err
	}
	must(json.Unmarshal(line, &answer))
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.unused[i] = append(r.unused[i], admin)
	if !answer.OK {
		err = errors.New(answer.Error.Message)
	}
	return answer, err
}

func (r *rejoinSystem) put(i int, key, value string) error {
	_, err := r.ask(i, applyRequest, key, value, untilDurable)
	return err
}

func (r *rejoinSystem) get(i int, key string) (string, error) {
	answer, err := r.ask(i, `{"command":"export","space":"kv","path":"/kv/register:%s"}`+"\n", key)
	if answer.Error.Code == "not_found" {
		return "", nil
	}
	return answer.JSON, err
}

// A transaction for each key. The last of each pipeline is answered when all of it is durable, and
// only then do its writes leave the window.
func (r *rejoinSystem) fill(count int) {
	if r.library {
		fmt.Fprintln(r.orders, count)
		_, err := fmt.Fscanf(r.reports, "durable\n")
		must(err)
		return
	}
	admin, err := r.connect(0)
	must(err)
	defer admin.Close()
	must(admin.SetDeadline(time.Now().Add(patience)))
	window := make(chan struct{}, inFlight/pipelined)
	endsPipeline := func(k int) bool { return (k+1)%pipelined == 0 || k == count-1 }
	go func() {
		requests := bufio.NewWriterSize(admin, 32<<10)
		for k := range count {
			if k%pipelined == 0 {
				window <- struct{}{}
			}
			if !endsPipeline(k) {
				fmt.Fprintf(requests, applyRequest, key(k), value(k), untilApplied)
				continue
			}
			fmt.Fprintf(requests, applyRequest, key(k), value(k), untilDurable)
			must(requests.Flush())
		}
	}()
	for k := range count {
		line, err := admin.answers.ReadSlice('\n')
		must(err)
		if !bytes.Contains(line, []byte(`"ok":true`)) {
			log.Fatalf("a write was refused: %s", line)
		}
		if endsPipeline(k) {
			<-window
		}
	}
}

func (r *rejoinSystem) position(i int) (string, error) {
	answer, err := r.ask(i, `{"command":"token","space":"kv"}`+"\n")
	return answer.Token, err
}

func (r *rejoinSystem) disconnect() {
	for i, unused := range r.unused {
		for _, admin := range unused {
			admin.Close()
		}
		r.unused[i] = nil
	}
}
