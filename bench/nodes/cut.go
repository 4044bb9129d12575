// Node 0 is cut off from the others, while clients write on both sides.

package main

import (
	"log"
	"sync"
	"time"
)

const (
	cutFor        = 20 * time.Second
	failOverAfter = 5 * time.Second
	writePause    = 20 * time.Millisecond
	// On each side. The last has its answer, or is given up, before the cut ends.
	cutWrites = int((cutFor - writeTimeout) / writePause)
)

// A system that somebody has to tell who takes over.
type supervised interface {
	failOver()
	takeBack()
}

func onBothSides(k int) bool      { return k%10 == 0 }
func cutValue(side, k int) string { return value(side*cutWrites + k) }

func cutKey(side, k int) string {
	if onBothSides(k) {
		return key(k)
	}
	return key(side*cutWrites + k)
}

func cut(c *cluster) figures {
	time.Sleep(rest)
	c.proxy.cut(c.pid(0))
	begin := time.Now()
	time.AfterFunc(4*time.Second, sayWaiting) // so that no two clusters heal at once
	supervisor, isSupervised := c.system.(supervised)
	if isSupervised {
		time.AfterFunc(failOverAfter, supervisor.failOver)
	}
	var accepted [2][cutWrites]bool
	var writers sync.WaitGroup
	for k := range cutWrites {
		time.Sleep(time.Until(begin.Add(time.Duration(k) * writePause)))
		for side := range accepted {
			writers.Go(func() { accepted[side][k] = c.put(side, cutKey(side, k), cutValue(side, k)) == nil })
		}
	}
	if direct := bytesBetween(c.pid(0), c.pid(1), c.pid(2)); len(direct) > 0 {
		log.Fatalf("nodes have found a way around the proxy: %v", direct)
	}
	for side := range accepted {
		if has, _ := c.get(1-side, cutKey(side, cutWrites/2+1)); has != "" {
			log.Fatal("a write has crossed the cut")
		}
	}
	writers.Wait()
	time.Sleep(time.Until(begin.Add(cutFor)))

	c.proxy.heal()
	begin = time.Now()
	if isSupervised {
		supervisor.takeBack()
	}
	c.awaitAgreement()
	agreed := time.Since(begin).Seconds()
	time.Sleep(rest) // for writes that were given up and are still on their way
	c.awaitAgreement()
	found := fates(c, accepted)
	found["agreed"] = agreed
	return found
}

// Reads each accepted write at all nodes.
func fates(c *cluster, accepted [2][cutWrites]bool) figures {
	found := figures{name(0): 0, name(1): 0, "lost": 0, "overwritten": 0}
	for side := range accepted {
		for k := range cutWrites {
			if !accepted[side][k] {
				continue
			}
			found[name(side)]++
			switch stands := alike(func(i int) (string, error) { return c.get(i, cutKey(side, k)) }); {
			case stands == cutValue(side, k):
			case onBothSides(k) && stands == cutValue(1-side, k):
				found["overwritten"]++
			default:
				found["lost"]++
			}
		}
	}
	return found
}
