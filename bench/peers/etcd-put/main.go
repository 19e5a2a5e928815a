// The load of the put bench for etcd: the same callers, keys and values as in put-load.ts, sent by etcd's own client.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"sort"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
)

type result struct {
	Rate         float64 `json:"rate"`
	P50Ms        float64 `json:"p50Ms"`
	P99Ms        float64 `json:"p99Ms"`
	Rejected     int     `json:"rejected"`
	Failed       int     `json:"failed"`
	FirstFailure string  `json:"firstFailure"`
	Done         int     `json:"done"`
	CPUSeconds   float64 `json:"cpuSeconds"`
}

type caller struct {
	done         int
	latencies    []float64
	rejected     int
	failed       int
	firstFailure string
}

func main() {
	endpoints := flag.String("endpoints", "", "comma separated")
	callers := flag.Int("callers", 1, "in a closed loop")
	warmUp := flag.Duration("warm-up", time.Second, "not measured")
	duration := flag.Duration("duration", time.Second, "measured")
	keys := flag.Int("keys", 1, "distinct keys")
	valueBytes := flag.Int("value-bytes", 100, "size of a value")
	flag.Parse()

	client := connectToLeader(strings.Split(*endpoints, ","))
	value := strings.Repeat("v", *valueBytes)
	from := time.Now().Add(*warmUp)
	until := from.Add(*duration)
	all := make([]caller, *callers)
	var done sync.WaitGroup
	for index := range all {
		done.Add(1)
		go func(index int) {
			defer done.Done()
			me := &all[index]
			for call := index; time.Now().Before(until); call += *callers {
				key := fmt.Sprintf("key-%d", (call*7919)%*keys)
				began := time.Now()
				_, err := client.Put(context.Background(), key, value)
				ended := time.Now()
				if err == rpctypes.ErrTooManyRequests {
					me.rejected++
					time.Sleep(100 * time.Millisecond)
					continue
				}
				if err != nil {
					me.failed++
					me.firstFailure = err.Error()
					continue
				}
				me.done++
				if ended.After(from) && ended.Before(until) {
					me.latencies = append(me.latencies, ended.Sub(began).Seconds()*1000)
				}
			}
		}(index)
	}
	done.Wait()
	json.NewEncoder(os.Stdout).Encode(summary(all, duration.Seconds()))
}

// All callers share one connection to the leader, because Synod's client also sends each put to its leader.
func connectToLeader(endpoints []string) *clientv3.Client {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for at := 0; ; at++ {
		endpoint := endpoints[at%len(endpoints)]
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: 5 * time.Second})
		if err != nil {
			log.Fatal(err)
		}
		status, err := client.Status(ctx, endpoint)
		if err != nil {
			log.Fatal("found no leader: ", err)
		}
		if status.Leader == status.Header.MemberId {
			return client
		}
		client.Close()
	}
}

func summary(all []caller, seconds float64) result {
	found := result{CPUSeconds: cpuSeconds()}
	latencies := []float64{}
	for _, one := range all {
		latencies = append(latencies, one.latencies...)
		found.Rejected += one.rejected
		found.Failed += one.failed
		found.Done += one.done
		if one.firstFailure != "" {
			found.FirstFailure = one.firstFailure
		}
	}
	sort.Float64s(latencies)
	if count := len(latencies); count > 0 {
		found.Rate = float64(count) / seconds
		found.P50Ms = latencies[count/2]
		found.P99Ms = latencies[count*99/100]
	}
	return found
}

// The user and system time of this process.
func cpuSeconds() float64 {
	usage := syscall.Rusage{}
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}
