package main

import (
	"bytes"
	"context"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// distance is a set of TCP proxies that delay each direction by half of a round trip.
type distance struct {
	roundTrip atomic.Int64 // ns
	running   sync.WaitGroup
}

// proxy forwards connections to target until ctx ends, and returns its own address.
func (d *distance) proxy(ctx context.Context, p *ports, target string) (string, error) {
	port, err := p.take(1)
	if err != nil {
		return "", err
	}
	listener, err := net.Listen("tcp", localAddr(port))
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { listener.Close() })
	d.running.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", target)
			if err != nil { // the server has not started yet
				in.Close()
				continue
			}
			d.running.Go(func() { d.forward(ctx, in, out) })
			d.running.Go(func() { d.forward(ctx, out, in) })
		}
	})
	return localAddr(port), nil
}

// forward copies one direction. It reads on while earlier data waits, so that delays do not add up.
func (d *distance) forward(ctx context.Context, from, to net.Conn) {
	defer to.Close()
	defer context.AfterFunc(ctx, func() { from.Close() })()
	timer, err := newExactTimer()
	if err != nil {
		note("a proxy drops a connection: %v", err)
		return
	}
	defer timer.file.Close()
	type packet struct {
		due  time.Time
		data []byte
	}
	queue := make(chan packet, 4096)
	d.running.Go(func() {
		defer close(queue)
		buffer := make([]byte, 64<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			queue <- packet{time.Now().Add(time.Duration(d.roundTrip.Load() / 2)), bytes.Clone(buffer[:n])}
		}
	})
	for p := range queue {
		err := timer.sleepUntil(p.due)
		if err == nil {
			_, err = to.Write(p.data)
		}
		if err != nil {
			from.Close() // ends the reader, and with it this loop
		}
	}
}

// exactTimer is a timerfd. Go's timers fire up to a millisecond late in an idle process, which is half of a short delay.
type exactTimer struct {
	fd   int
	file *os.File
}

func newExactTimer() (*exactTimer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	return &exactTimer{fd, os.NewFile(uintptr(fd), "timer")}, nil
}

func (t *exactTimer) sleepUntil(due time.Time) error {
	left := time.Until(due)
	if left <= 0 {
		return nil
	}
	if err := unix.TimerfdSettime(t.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil); err != nil {
		return os.NewSyscallError("timerfd_settime", err)
	}
	var expirations [8]byte
	_, err := t.file.Read(expirations[:])
	return err
}
