package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/security/certs"
	"raftkv/kv/verify/loadgen"
	"raftkv/kv/wire"
)

// benchFlags are the flags of bench.
type benchFlags struct {
	local localCluster
	keep  bool
	addrs []string
	passwords
	user     string
	insecure bool
	ca       string
	clients  int
	pipeline int
	reads    float64
	keys     int64
	dist     string
	zipf     float64
	value    size
	rate     float64
	duration time.Duration
	requests int64
	warmup   time.Duration
	fill     bool
	quiet    bool
	asJSON   bool

	logs logMeter
}

func newBench() *cobra.Command {
	b := &benchFlags{value: 100}
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Benchmark any Redis server or cluster",
		Long: `Load any Redis address or cluster with reads and writes and measure how long they
take.

Without --rate each client sends its next request when the last one is answered.
Its keys have names of their own and are deleted afterwards, also after Ctrl-C.
They stay with --keep or --fill=false.

With --rate requests are due at fixed times, and one that could only be sent late
counts from when it was due.

The last line has the commands per log entry and the mean time of an fsync, from
the nodes' metrics. It needs the local cluster, or HTTP addresses in --addr.`,
		Example: `  raftkv bench                                   # the local cluster, half reads
  raftkv bench --clients 256 --reads 0 --duration 30s
  raftkv bench --rate 5000 --dist zipf --keys 1000000
  raftkv bench --addr 10.0.0.1:6379 --pipeline 16 --json`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := b.settle(cmd.Flags(), cmd.ErrOrStderr()); err != nil {
				return err
			}
			if err := b.find(cmd); err != nil {
				return err
			}
			result, err := b.load(cmd)
			if err != nil {
				return whyNoBench(err)
			}
			if b.asJSON {
				err = printBenchJSON(cmd.OutOrStdout(), result, b.logs.during)
			} else {
				err = printBench(cmd.OutOrStdout(), result, b.logs.during)
			}
			switch {
			case err != nil:
			case result.All.Count == 0:
				err = errors.New("no request succeeded")
			case result.Failed() > result.All.Count:
				err = fmt.Errorf("most requests failed: %d of %d", result.Failed(), result.Failed()+result.All.Count)
			case result.Left > 0:
				err = fmt.Errorf("keys that begin with %q could not be deleted", benchPrefix)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&b.addrs, "addr", []string{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"}, "Redis or HTTP addresses of a server, or of any nodes of a cluster; default: the local cluster, or these")
	b.local.add(f)
	b.passwords.add(f, "for AUTH")
	f.Lookup("password-file").Usage = "file with the password in its first line"
	f.StringVar(&b.user, "user", "", "user name for the password; empty: default")
	f.StringVar(&b.ca, "tls-ca", "", "connect with TLS, and trust the CA certificate in this file")
	f.BoolVar(&b.insecure, "insecure", false, "send the password to other machines even without TLS")
	f.IntVar(&b.clients, "clients", 50, "connections")
	f.IntVar(&b.pipeline, "pipeline", 1, "requests that a client sends at once")
	f.Float64Var(&b.reads, "reads", 0.5, "share of reads, 0 to 1")
	f.Int64Var(&b.keys, "keys", 100_000, "number of keys")
	f.StringVar(&b.dist, "dist", "uniform", "how keys are chosen: uniform or zipf")
	f.Float64Var(&b.zipf, "zipf", 0.99, "exponent of the zipf distribution")
	f.Var(&b.value, "value-size", "size of values")
	f.Float64Var(&b.rate, "rate", 0, "requests per second of all clients together; 0: as many as possible")
	f.DurationVar(&b.duration, "duration", 10*time.Second, "how long")
	f.Int64Var(&b.requests, "requests", 0, "how many requests; 0: no limit but --duration")
	f.DurationVar(&b.warmup, "warmup", time.Second, "load before the measurement")
	f.BoolVar(&b.fill, "fill", true, "first write every key once")
	f.BoolVar(&b.keep, "keep", false, "keep the keys, for a later run with --fill=false")
	f.BoolVar(&b.quiet, "quiet", false, "no progress")
	f.BoolVar(&b.asJSON, "json", false, "print JSON")
	return cmd
}

// target is what listens at the addresses.
func (b *benchFlags) target() (loadgen.Target, error) {
	options := loadgen.RedisOptions{User: b.user, Password: b.password, Insecure: b.insecure}
	if b.ca != "" {
		config, err := certs.Client(b.ca)
		if err != nil {
			return nil, fmt.Errorf("--tls-ca: %w", err)
		}
		options.TLS = config
	}
	return loadgen.Redis(b.addrs, options), nil
}

func (b *benchFlags) config() (loadgen.Config, error) {
	target, err := b.target()
	if err != nil {
		return loadgen.Config{}, err
	}
	c := loadgen.Config{
		Target:  target,
		Clients: b.clients, Pipeline: b.pipeline,
		Duration: b.duration, Requests: b.requests, Warmup: b.warmup,
		Rate: b.rate, Reads: b.reads, Keys: b.keys, ValueSize: int(b.value), Fill: b.fill, Prefix: benchPrefix,
		Clean: b.fill && !b.keep, // else they were there before
	}
	switch b.dist {
	case "uniform":
	case "zipf":
		c.Zipf = b.zipf
	default:
		return c, fmt.Errorf("--dist %s: expected uniform or zipf", b.dist)
	}
	if b.clients < 1 || b.pipeline < 1 || b.keys < 1 {
		return c, errors.New("--clients, --pipeline and --keys must be at least 1")
	}
	return c, nil
}

func printProgress(out io.Writer, p loadgen.Progress) {
	fmt.Fprintf(out, "%-6s %5.0fs  %9.0f/s  p50 %v  p99 %v  longest %v  errors %d\n",
		p.Phase, p.Elapsed.Seconds(), p.Rate, short(p.P50), short(p.P99), short(p.Max), p.Errors)
}

// short rounds a duration to three digits or so.
func short(d time.Duration) time.Duration {
	switch {
	case d > time.Second:
		return d.Round(10 * time.Millisecond)
	case d > 10*time.Millisecond:
		return d.Round(100 * time.Microsecond)
	}
	return d.Round(time.Microsecond)
}

func printBench(out io.Writer, r *loadgen.Result, logs logWork) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "\tREQUESTS\tPER SECOND\tMEAN\tP50\tP90\tP99\tP99.9\tLONGEST")
	for _, row := range []struct {
		name string
		s    loadgen.Summary
	}{{"reads", r.Reads}, {"writes", r.Writes}, {"all", r.All}} {
		s := row.s
		if s.Count == 0 {
			continue
		}
		fmt.Fprintf(t, "%s\t%d\t%.0f\t%v\t%v\t%v\t%v\t%v\t%v\n", row.name, s.Count, s.Rate,
			short(s.Mean), short(s.P50), short(s.P90), short(s.P99), short(s.P999), short(s.Max))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	printHistogram(out, r.All)
	if r.Misses > 0 {
		fmt.Fprintf(out, "%d reads found no value\n", r.Misses)
	}
	for _, code := range slices.Sorted(maps.Keys(r.Errors)) {
		fmt.Fprintf(out, "%d requests failed: %s\n", r.Errors[code], code)
	}
	if 100*r.Unsent > r.All.Count { // a few are due in the last moment of any run
		fmt.Fprintf(out, "%d requests were due and not sent: the target is slower than --rate\n", r.Unsent)
	}
	if r.Left > 0 {
		fmt.Fprintf(out, "%d keys could not be deleted and may remain; their names begin with %s\n", r.Left, benchPrefix)
	}
	if r.Interrupted {
		fmt.Fprintln(out, "interrupted")
	}
	if r.Writes.Count > 0 && logs.known() {
		fmt.Fprintf(out, "\n%.1f commands per log entry; an fsync took %v on average\n", logs.commandsPerEntry(), short(logs.meanFsync()))
	}
	return nil
}

// printHistogram shows how many requests took how long, in powers of two.
func printHistogram(out io.Writer, s loadgen.Summary) {
	if s.Count == 0 {
		return
	}
	fmt.Fprintln(out)
	below := int64(0)
	for bound := 64 * time.Microsecond; below < s.Count; bound *= 2 {
		upTo := s.Count
		if bound < s.Max {
			upTo = countUpTo(s, bound)
		}
		if n := upTo - below; n > 0 {
			share := float64(n) / float64(s.Count)
			fmt.Fprintf(out, "%10s  %6.2f%%  %s\n", "<= "+bound.String(), 100*share, strings.Repeat("#", int(share*50+0.5)))
		}
		below = upTo
	}
}

// countUpTo counts the requests that took no longer than bound.
func countUpTo(s loadgen.Summary, bound time.Duration) (n int64) {
	for _, bar := range s.Histogram.Distribution() {
		if bar.To <= int64(bound) {
			n += bar.Count
		}
	}
	return n
}

// benchSummary is a summary as JSON; times are in ms.
type benchSummary struct {
	Requests  int64   `json:"requests"`
	PerSecond float64 `json:"per_second"`
	Mean      float64 `json:"mean_ms"`
	P50       float64 `json:"p50_ms"`
	P90       float64 `json:"p90_ms"`
	P99       float64 `json:"p99_ms"`
	P999      float64 `json:"p999_ms"`
	Max       float64 `json:"max_ms"`
}

func printBenchJSON(out io.Writer, r *loadgen.Result, logs logWork) error {
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	of := func(s loadgen.Summary) benchSummary {
		return benchSummary{s.Count, s.Rate, ms(s.Mean), ms(s.P50), ms(s.P90), ms(s.P99), ms(s.P999), ms(s.Max)}
	}
	fields := map[string]any{
		"elapsed_s": r.Elapsed.Seconds(), "all": of(r.All), "reads": of(r.Reads), "writes": of(r.Writes),
		"errors": r.Errors, "misses": r.Misses, "unsent": r.Unsent, "left": r.Left, "interrupted": r.Interrupted,
	}
	if r.Writes.Count > 0 && logs.known() {
		fields["commands_per_entry"], fields["fsync_mean_ms"] = logs.commandsPerEntry(), ms(logs.meanFsync())
	}
	return json.NewEncoder(out).Encode(fields)
}

// benchPrefix begins the names of the keys that bench writes, and deletes.
const benchPrefix = "bench:"

// find makes the addresses those of the local cluster, unless others are given, and sees
// that its nodes have them.
func (b *benchFlags) find(cmd *cobra.Command) error {
	if cmd.Flags().Changed("addr") || !b.local.begun() && !cmd.Flags().Changed("data") {
		return nil
	}
	c, err := b.local.open("")
	if err != nil {
		return err
	}
	nodes, err := c.Nodes()
	if err != nil {
		return err
	}
	where := askedNode{local: b.local, user: b.user}
	var status wire.Status
	if _, err := where.fetch(cmd.Context(), "/v1/status", &status); err != nil {
		return err
	}
	if groups := len(status.Groups) - 1; groups > 1 && !b.quiet { // group 0 has no keys
		fmt.Fprintf(cmd.ErrOrStderr(), "%d groups share this machine; a new cluster of `raftkv up --groups 1` is up to twice as fast here\n", groups)
	}
	b.addrs = nil
	for _, n := range nodes {
		b.addrs = append(b.addrs, n.Redis)
	}
	return b.logs.watch(&where, &status)
}

// load measures the target. Where HTTP answers, as at the addresses that RAFTKV_ADDR has for
// the other commands, it is the cluster of that port.
func (b *benchFlags) load(cmd *cobra.Command) (*loadgen.Result, error) {
	config, err := b.config()
	if err != nil {
		return nil, misuse{err}
	}
	if !b.quiet {
		b.tellTarget(cmd)
		config.Progress = func(p loadgen.Progress) { printProgress(cmd.ErrOrStderr(), p) }
	}
	config.Begin = func() { b.logs.begin(cmd.Context()) }
	config.End = func() { b.logs.end(cmd.Context()) }
	result, err := loadgen.Run(cmd.Context(), config)
	if err == nil || !isHTTP(err) {
		return result, err
	}
	where := askedNode{addr: strings.Join(b.addrs, ","), user: b.user, authority: b.ca, insecure: b.insecure}
	var status wire.Status
	if _, failed := where.fetch(cmd.Context(), "/v1/status", &status); failed != nil {
		return nil, err
	}
	b.addrs = nil
	for _, n := range status.Nodes {
		if n.State == wire.NodeUp {
			b.addrs = append(b.addrs, n.Redis)
		}
	}
	if len(b.addrs) == 0 {
		return nil, err
	}
	if !b.quiet {
		fmt.Fprintln(cmd.ErrOrStderr(), "those are HTTP ports; using the Redis ports of their cluster instead")
		b.tellTarget(cmd)
	}
	if err := b.logs.watch(&where, &status); err != nil {
		return nil, err
	}
	config.Target, err = b.target()
	if err != nil {
		return nil, misuse{err}
	}
	return loadgen.Run(cmd.Context(), config)
}

// isHTTP tells whether a target failed since it does not speak Redis' protocol, but HTTP.
func isHTTP(err error) bool { return strings.Contains(err.Error(), "HTTP/1") }

// whyNoBench adds to an error what to do about it.
func whyNoBench(err error) error {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("%w; is the cluster running (`raftkv up`)?", err)
	case isHTTP(err):
		return fmt.Errorf("%w; that is an HTTP port: --addr and RAFTKV_ADDR name Redis ports here, such as 127.0.0.1:7001", err)
	case errors.Is(err, io.EOF):
		return fmt.Errorf("%w; that is not a Redis port, or it needs TLS (--tls-ca FILE)", err)
	}
	return err
}

// tellTarget says where keys are written, and what becomes of them.
func (b *benchFlags) tellTarget(cmd *cobra.Command) {
	after := "deleted afterwards"
	if b.keep || !b.fill {
		after = "left there"
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "loading %s with %s named %s..., which are %s\n", strings.Join(b.addrs, ", "),
		humanize.Count(b.keys, "key"), benchPrefix, after)
}
