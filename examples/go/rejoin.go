package main

// #cgo pkg-config: rejoin-c
// #include <stdlib.h>
// #include <rejoin/rejoin_c.h>
import "C"

import (
	"encoding/json"
	"time"
	"unsafe"
)

// Object is a request, a response or a change.
type Object = map[string]any

// Error is the error of a response.
type Error struct {
	Code, Message, Where string
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// Node is safe for concurrent use, until Close.
type Node struct{ handle *C.rejoin_node }

// Watch is for one goroutine at a time.
type Watch struct{ handle *C.rejoin_watch }

// call passes input to a function of the C API, and decodes what it returns.
func call(input string, function func(input *C.char, output **C.char) C.int) (Object, error) {
	text := C.CString(input)
	defer C.free(unsafe.Pointer(text))
	var output *C.char
	status := function(text, &output)
	defer C.rejoin_free(output)
	response := []byte(C.GoString(output))
	if status != C.REJOIN_OK {
		var failure struct{ Error Error }
		if err := json.Unmarshal(response, &failure); err != nil {
			return nil, err
		}
		return nil, &failure.Error
	}
	if output == nil {
		return nil, nil
	}
	var object Object
	err := json.Unmarshal(response, &object)
	return object, err
}

// Open starts a node from the text of a configuration file.
func Open(config string) (*Node, error) {
	var handle *C.rejoin_node
	_, err := call(config, func(input *C.char, output **C.char) C.int {
		return C.rejoin_open(input, &handle, output)
	})
	if err != nil {
		return nil, err
	}
	return &Node{handle}, nil
}

// Command runs a command and returns its response.
func (n *Node) Command(request Object) (Object, error) {
	text, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	return call(string(text), func(input *C.char, output **C.char) C.int {
		return C.rejoin_command(n.handle, input, output)
	})
}

// Watch streams the changes at and below a path.
func (n *Node) Watch(space, path string) (*Watch, error) {
	text, err := json.Marshal(Object{"command": "watch", "space": space, "path": path})
	if err != nil {
		return nil, err
	}
	var handle *C.rejoin_watch
	_, err = call(string(text), func(input *C.char, output **C.char) C.int {
		return C.rejoin_watch_open(n.handle, input, &handle, output)
	})
	if err != nil {
		return nil, err
	}
	return &Watch{handle}, nil
}

// Close stops the node.
func (n *Node) Close() {
	C.rejoin_close(n.handle)
	n.handle = nil
}

// Next returns the next change, or an Error with the code "timeout".
func (w *Watch) Next(timeout time.Duration) (Object, error) {
	return call("", func(_ *C.char, output **C.char) C.int {
		return C.rejoin_watch_next(w.handle, C.int(timeout.Milliseconds()), output)
	})
}

// Close ends the watch.
func (w *Watch) Close() {
	C.rejoin_watch_close(w.handle)
	w.handle = nil
}
