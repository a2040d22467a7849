// Command pictures records the manual's pictures of the page on a real cluster. `make pictures` runs it; it needs Chromium.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"time"

	"github.com/chromedp/chromedp"

	"raftkv/kv/platform/timing"
)

func main() {
	port := flag.Int("port", 18500, "the first of 13 free ports")
	flag.Parse()
	if err := run(*port); err != nil {
		fmt.Fprintln(os.Stderr, "pictures:", err)
		os.Exit(1)
	}
}

func run(port int) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "raftkv-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	args := []string{"up"}
	for i, name := range []string{"redis", "http", "peer", "standalone", "ui"} {
		args = append(args, fmt.Sprintf("--%s-port=%d", name, port+3*i))
	}
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	up := exec.CommandContext(ctx, root+"/.build/raftkv", args...)
	// With the default data folder and the program on the PATH, the page's commands name no folder.
	up.Dir, up.Stderr, up.Args[0] = dir, os.Stderr, "raftkv"
	up.Env = append(os.Environ(), "PATH="+root+"/.build:"+os.Getenv("PATH"))
	up.Cancel = func() error { return up.Process.Signal(os.Interrupt) }
	if err := up.Start(); err != nil {
		return err
	}
	defer func() {
		cancel()
		_ = up.Wait() // it reports the cancellation
	}()
	addr := fmt.Sprint("127.0.0.1:", port+12)
	for ; ctx.Err() == nil; timing.Pause(ctx, time.Second) {
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr); err == nil {
			return errors.Join(conn.Close(), record(ctx, "http://"+addr))
		}
	}
	return fmt.Errorf("no page at %s: %w", addr, ctx.Err())
}

func record(ctx context.Context, address string) error {
	ctx, kill := chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.DisableGPU)...)
	defer kill()
	ctx, end := chromedp.NewContext(ctx)
	defer end()
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(1280, 720), chromedp.Navigate(address+"/#span=15")); err != nil {
		return err
	}
	if err := recordFailover(ctx, "docs/failover.gif"); err != nil {
		return err
	}
	if err := await(ctx, `location.hash = 'stop=6&step=5'`); err != nil {
		return err
	}
	if err := await(ctx, `document.querySelector('.guide[aria-busy=false]') && document.querySelector('.cell del')`); err != nil {
		return err
	}
	picture, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err != nil {
		return err
	}
	return os.WriteFile("docs/page.png", picture, 0o644) //nolint:gosec // packages install it for all users
}

// await waits until an expression of JavaScript is true.
func await(ctx context.Context, expression string) error {
	if _, err := chromedp.Run(ctx, chromedp.Poll[bool]("!!("+expression+")", chromedp.WithPollingTimeout(time.Minute))); err != nil {
		return fmt.Errorf("%s: %w", expression, err)
	}
	return nil
}

// recordFailover films in real time, after the test clients have filled the time axis.
func recordFailover(ctx context.Context, path string) error {
	const interval, killAt, length = 250 * time.Millisecond, 2500 * time.Millisecond, 9 * time.Second
	if err := await(ctx, `performance.now() > 18000 && document.querySelector('h1')?.textContent.startsWith('All is well')`); err != nil {
		return err
	}
	var frames []frame
	for start, killed := time.Now(), false; time.Since(start) < length; {
		began := time.Now()
		if !killed && time.Since(start) >= killAt {
			killed = true
			if err := await(ctx, `!document.querySelector('[data-button=kill]').click()`); err != nil {
				return err
			}
		}
		picture, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
		if err != nil {
			return err
		}
		timing.Pause(ctx, interval-time.Since(began))
		frames = append(frames, frame{picture, time.Since(began)})
	}
	if err := await(ctx, `document.querySelector('h1').textContent.includes('Nothing was lost')`); err != nil {
		return err
	}
	frames[len(frames)-1].shown = 3 * time.Second
	return writeGIF(path, frames)
}
