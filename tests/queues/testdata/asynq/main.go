// Command asynq is a producer or a worker on that library.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/hibiken/asynq"
)

func main() {
	db, _ := strconv.Atoi(os.Args[3])
	redis := asynq.RedisClientOpt{Addr: "127.0.0.1:" + os.Args[2], DB: db}
	if os.Args[1] == "work" {
		server := asynq.NewServer(redis, asynq.Config{Concurrency: 5, DelayedTaskCheckInterval: time.Second})
		log.Fatal(server.Run(asynq.HandlerFunc(func(_ context.Context, t *asynq.Task) error {
			_, err := fmt.Printf("done %s\n", t.Payload())
			return err
		})))
	}
	client := asynq.NewClient(redis)
	for {
		var n string
		var seconds time.Duration
		if _, err := fmt.Scan(&n, &seconds); err != nil {
			return
		}
		if _, err := client.Enqueue(asynq.NewTask("job", []byte(n)), asynq.ProcessIn(seconds*time.Second)); err != nil {
			fmt.Println("failed", n, err)
		} else {
			fmt.Println("pushed", n)
		}
	}
}
