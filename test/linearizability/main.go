// Checks with Porcupine that a history of calls to the record set is linearizable.
//
// Reads a JSON array of calls from standard input. Prints Porcupine's verdict, and exits with
// status 0 only if that is "Ok".
package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// A call is a read, or a write that names the version it expects. Version 0 is a missing record.
type call struct {
	Name      string `json:"name"`
	IsWrite   bool   `json:"is_write"`
	IfVersion int64  `json:"if_version"`
	Value     string `json:"value"`   // Written or read. Each write has a value of its own.
	Outcome   string `json:"outcome"` // "ok", "conflict" or "unknown".
	Version   int64  `json:"version"` // In the response.
	Start     int64  `json:"start"`
	End       int64  `json:"end"`
}

// After a write with an unknown outcome, only a lower bound of the version is known.
type record struct {
	value      string
	version    int64
	isUnstated bool
}

func (r record) canHave(version int64) bool {
	return version == r.version || (r.isUnstated && version > r.version)
}

func step(state, input, _ any) (bool, any) {
	r, c := state.(record), input.(call)
	switch {
	case !c.IsWrite:
		return r.canHave(c.Version) && r.value == c.Value, record{r.value, c.Version, false}
	case c.Outcome == "conflict":
		return r.canHave(c.Version) && c.Version != c.IfVersion, record{r.value, c.Version, false}
	case c.Outcome == "ok":
		return r.canHave(c.IfVersion) && c.Version > c.IfVersion, record{c.Value, c.Version, false}
	case r.canHave(c.IfVersion):
		// One that never took effect can be placed after all other calls.
		return true, record{c.Value, c.IfVersion + 1, true}
	}
	return true, r
}

// A write with an unknown outcome took effect, if at all, before any response that shows a newer
// version than it expected. Ending it there keeps the search small.
func endOf(c call, calls []call) int64 {
	if c.Outcome != "unknown" {
		return c.End
	}
	end := int64(math.MaxInt64)
	for _, other := range calls {
		isNewer := other.Outcome != "unknown" && other.Version > c.IfVersion
		if isNewer && other.Name == c.Name && other.End > c.Start && other.End < end {
			end = other.End
		}
	}
	return end
}

func byName(history []porcupine.Operation) [][]porcupine.Operation {
	parts := map[string][]porcupine.Operation{}
	for _, operation := range history {
		name := operation.Input.(call).Name
		parts[name] = append(parts[name], operation)
	}
	var all [][]porcupine.Operation
	for _, part := range parts {
		all = append(all, part)
	}
	return all
}

func main() {
	var calls []call
	if err := json.NewDecoder(os.Stdin).Decode(&calls); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	var history []porcupine.Operation
	for _, c := range calls {
		history = append(history, porcupine.Operation{Input: c, Call: c.Start, Return: endOf(c, calls)})
	}
	model := porcupine.Model{
		Partition: byName,
		Init:      func() any { return record{} },
		Step:      step,
	}
	verdict := porcupine.CheckOperationsTimeout(model, history, 5*time.Minute)
	fmt.Println(verdict)
	if verdict != porcupine.Ok {
		os.Exit(1)
	}
}
