// Checks histories of Redis operations with Porcupine.
//
// The input is a JSON object that maps each key to its operations. The output maps each key to
// "Ok", "Illegal", or "Unknown" if the search timed out.
package main

import (
	"encoding/json"
	"log"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// An operation's outcome is unknown if End is nil. An empty Reply is Redis's nil.
type operation struct {
	Name, Value, Expected, Reply string
	Begin                        int64
	End                          *int64
}

// execute is the sequential specification. A key's state is its value, or the elements of its
// list, each followed by a space.
func execute(state string, op operation) (reply, next string) {
	switch op.Name {
	case "lock":
		if state == "" {
			return "OK", op.Value
		}
		return "", state
	case "unlock":
		if state == op.Expected {
			return "1", ""
		}
		return "0", state
	case "increment":
		number, _ := strconv.Atoi(state) // 0 for an absent key
		next = strconv.Itoa(number + 1)
		return next, next
	case "swap":
		if state == op.Expected {
			return state, op.Value
		}
		return state, state
	case "push":
		next = state + op.Value + " "
		return strconv.Itoa(strings.Count(next, " ")), next
	case "pop":
		reply, next, _ = strings.Cut(state, " ")
		return reply, next
	}
	panic("unknown operation " + op.Name)
}

var model = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		reply, next := execute(state.(string), op)
		return op.End == nil || reply == op.Reply, next
	},
}

func check(operations []operation) porcupine.CheckResult {
	var history []porcupine.Operation
	for _, op := range operations {
		// Without an end, it can come after all others, which is the same as having no effect.
		end := int64(math.MaxInt64)
		if op.End != nil {
			end = *op.End
		}
		history = append(history, porcupine.Operation{Input: op, Call: op.Begin, Return: end})
	}
	return porcupine.CheckOperationsTimeout(model, history, time.Minute)
}

func main() {
	var histories map[string][]operation
	if err := json.NewDecoder(os.Stdin).Decode(&histories); err != nil {
		log.Fatal(err)
	}
	results := map[string]porcupine.CheckResult{}
	for key, operations := range histories {
		results[key] = check(operations)
	}
	if err := json.NewEncoder(os.Stdout).Encode(results); err != nil {
		log.Fatal(err)
	}
}
