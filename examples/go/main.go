// Embeds a node through the C API: a write, and the change that a watch reports.
package main

import (
	"fmt"
	"log"
	"time"
)

const config = `
name = "go"
[[spaces]]
name = "chat"
durable = false
`

func run() error {
	node, err := Open(config)
	if err != nil {
		return err
	}
	defer node.Close()
	watch, err := node.Watch("chat", "/calls")
	if err != nil {
		return err
	}
	defer watch.Close()

	add := Object{"op": "add", "path": "/calls"}
	_, err = node.Command(Object{"command": "apply", "space": "chat", "ops": []Object{add}})
	if err != nil {
		return err
	}
	change, err := watch.Next(30 * time.Second)
	if err != nil {
		return err
	}
	fmt.Println(change["path"], "is", change["value"])
	return nil
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
