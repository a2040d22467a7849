package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"raftkv/kv"
	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/client"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/wire"
)

// keyspace is the cluster connection of the commands that read and write keys.
type keyspace struct {
	*client.Client
	cluster *operate.Target
}

// keys connects to the cluster. The caller must close the result.
func (a *admin) keys(ctx context.Context, cmd *cobra.Command) (*keyspace, error) {
	c, err := a.cluster(cmd)
	if err != nil {
		return nil, err
	}
	var status wire.Status
	if _, err := c.Fetch(ctx, "/v1/status", &status); err != nil {
		return nil, err
	}
	if err := checkRedisPorts(c, &status, false); err != nil {
		return nil, err
	}
	options := client.Options{
		Cluster: c.Web.Cluster.ID(), Database: a.database, User: c.Web.User, TLS: c.Web.TLS, Insecure: c.Web.Insecure,
		PasswordFunc: func() string { return c.Web.Secret(c.Password) }, Dial: c.Web.Dial,
		OnOutage: func(err error) {
			if err != nil {
				fmt.Fprintln(cmd.ErrOrStderr(), "warning:", err)
			} else {
				fmt.Fprintln(cmd.ErrOrStderr(), "connected to the cluster again")
			}
		},
	}
	for _, n := range status.Nodes {
		options.Addrs = append(options.Addrs, n.Redis)
	}
	keys, err := client.New(options)
	return &keyspace{keys, c}, err
}

// onKeys calls do with the cluster's keys, and reports long waits.
func (a *admin) onKeys(cmd *cobra.Command, do func(context.Context, *keyspace) error) error {
	ctx := cmd.Context()
	keys, err := a.keys(ctx, cmd)
	if err != nil {
		return err
	}
	defer keys.Close()
	c := keys.cluster
	reported := ""
	attempt, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	end := reportPeriodically(ctx, func() {
		o, err := c.Overview(ctx)
		if unreachable := checkRedisPorts(c, &o.Status, true); unreachable != nil {
			giveUp(unreachable)
			return
		}
		if err == nil && o.Headline.Text != reported {
			reported = o.Headline.Text
			fmt.Fprintf(cmd.ErrOrStderr(), "Waiting for a reply. %s\n", reported)
		}
	})
	err = do(attempt, keys)
	end()
	if err != nil && ctx.Err() == nil && attempt.Err() != nil {
		if errors.Is(err, client.ErrUncertain) || cmd.Name() == "del" {
			return errors.Join(err, context.Cause(attempt))
		}
		return context.Cause(attempt)
	}
	// A timeout wraps the last attempt's reply, such as MOVED, which does not explain it.
	timedOut, uncertain := errors.Is(err, context.DeadlineExceeded), errors.Is(err, client.ErrUncertain)
	if said := kv.ReplyError(""); err == nil || errors.As(err, &said) && !uncertain && !timedOut || ctx.Err() != nil {
		return err
	}
	o, failed := c.Overview(ctx)
	if failed != nil || o.Headline.Severity == summary.Healthy {
		return err
	}
	// del may have deleted some of its keys, and its error names the others.
	if timedOut && !uncertain && o.Headline.Severity == summary.Critical && cmd.Name() != "del" {
		err = fmt.Errorf("%s timed out and had no effect", cmd.Name())
	}
	if o.Headline.Advice != "" {
		return fmt.Errorf("%w. %s\nTo fix: %s", err, o.Headline.Text, o.Headline.Advice)
	}
	return fmt.Errorf("%w. %s", err, o.Headline.Text)
}

// errMissing returns the error for a key that does not exist.
func errMissing(key string) error { return fmt.Errorf("key %q not found", key) }

// keyJSON is a key and its value in JSON. A binary value is encoded in base64.
type keyJSON struct {
	Key     string `json:"key"`
	Value   string `json:"value"`
	Base64  []byte `json:"value_base64,omitempty"` // instead of value
	Version int64  `json:"version,omitempty"`
}

// keyName is a key's name in JSON: a string, or for a binary name an object as in GET /v1/keys.
type keyName string

// MarshalJSON implements json.Marshaler.
func (k keyName) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(k)) {
		return json.Marshal(string(k))
	}
	return json.Marshal(struct {
		Key    []byte `json:"key"`
		Base64 bool   `json:"base64"`
	}{[]byte(k), true})
}

func newKeyJSON(key, value string, version int64) keyJSON {
	if utf8.ValidString(value) {
		return keyJSON{Key: key, Value: value, Version: version}
	}
	return keyJSON{Key: key, Base64: []byte(value), Version: version}
}

// read returns a key's value and version. The version is 0 if the cluster does not support versions yet.
func (k *keyspace) read(ctx context.Context, key string) (value string, version int64, err error) {
	value, version, err = k.GetVersion(ctx, key)
	found := version != 0
	if errors.Is(err, client.ErrNoVersions) {
		value, found, err = k.Get(ctx, key)
	}
	if err == nil && !found {
		err = errMissing(key)
	}
	return value, version, err
}

func newGet() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:   "get KEY",
		Short: "Print the value of a key",
		Long: `Print the value of a key, byte for byte; on a terminal, with a newline at the end. The exit code is 1
if the key does not exist.`,
		Example: `  raftkv get greeting
  raftkv get photo > photo.png
  raftkv get greeting --json`,
		Args: exactArgs("KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return where.onKeys(cmd, func(ctx context.Context, keys *keyspace) error {
				value, version, err := keys.read(ctx, args[0])
				if err != nil {
					return err
				}
				return where.print(cmd, newKeyJSON(args[0], value, version), func(out io.Writer) error {
					return printValue(out, value)
				})
			})
		},
	}
	where.add(cmd.Flags())
	where.addDatabase(cmd.Flags())
	return cmd
}

// printValue formats a value for a terminal, and writes it unchanged to anything else.
func printValue(out io.Writer, value string) error {
	if _, person := terminalOf(out); person {
		value += "\n"
	} else {
		out = rawWriter(out)
	}
	_, err := io.WriteString(out, value)
	return err
}

// rawWriter returns the writer beneath the one that escapes control characters. It unwraps a line writer only if the
// target is a file, because other writers may not support concurrent writes.
func rawWriter(out io.Writer) io.Writer {
	if l, ok := out.(*lineByLine); ok {
		if file, ok := rawWriter(l.to).(*os.File); ok {
			return file
		}
	}
	if w, ok := out.(sanitize.Writer); ok {
		out = w.To
	}
	if w, ok := out.(*checkedWriter); ok {
		out = w.to
	}
	return out
}

func newSet() *cobra.Command {
	var where admin
	var ttl time.Duration
	var version int64
	var while holding
	cmd := &cobra.Command{
		Use:   "set KEY [VALUE]",
		Short: "Set a key to a value, or to the contents of standard input",
		Long: `Set a key to VALUE, or to the contents of standard input, byte for byte. The cluster does that exactly
once, even if a node fails meanwhile.`,
		Example: `  raftkv set greeting hello
  raftkv set photo < photo.png
  raftkv set token abc --ttl 10m
  raftkv set config "$new" --if-version 1781234567890123`,
		Args: rangeArgs(1, 2, "KEY and VALUE, or KEY alone and the value from standard input"),
		RunE: func(cmd *cobra.Command, args []string) error {
			words := append([]string{"SET"}, args...)
			if ttl != 0 && ttl < time.Millisecond {
				return misuse{fmt.Errorf("--ttl must be at least 1ms, got %v", ttl)}
			}
			if len(args) == 1 {
				value, err := readValue(cmd)
				if err != nil {
					return err
				}
				words = append(words, value)
			}
			if ttl != 0 {
				words = append(words, "PX", strconv.FormatInt(ttl.Milliseconds(), 10))
			}
			conditional := cmd.Flags().Changed("if-version")
			if conditional {
				words = append(words, "IFVERSION", strconv.FormatInt(version, 10))
			}
			return where.onKeys(cmd, func(ctx context.Context, keys *keyspace) error {
				reply, err := while.do(ctx, keys, words...)
				if err != nil {
					return err
				}
				if conditional && reply.Kind == kv.Nil {
					return fmt.Errorf("key %q is not at version %d, so it was not changed (get --json shows its version)", args[0], version)
				}
				return where.say(cmd, map[string]any{"key": args[0], "set": true}, "OK")
			})
		},
	}
	where.add(cmd.Flags())
	where.addDatabase(cmd.Flags())
	while.add(cmd.Flags())
	cmd.Flags().DurationVar(&ttl, "ttl", 0, "the key expires after this time; 0: never")
	cmd.Flags().Int64Var(&version, "if-version", 0, "write only if the key has this version, which 'raftkv get --json' shows; 0: only if the key does not exist")
	return cmd
}

// readValue reads standard input to its end.
func readValue(cmd *cobra.Command) (string, error) {
	in := cmd.InOrStdin()
	if file, ok := in.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		fmt.Fprintln(cmd.ErrOrStderr(), "type the value, then Ctrl-D on a new line")
	}
	value, err := io.ReadAll(in)
	return string(value), err
}

func newDel() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:     "del KEY...",
		Short:   "Delete keys",
		Long:    "Delete keys, each by itself. The exit code is 1 if none of them existed.",
		Example: "  raftkv del greeting\n  raftkv del a b c --json",
		Args:    rangeArgs(1, math.MaxInt, "the keys to delete"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return where.onKeys(cmd, func(ctx context.Context, keys *keyspace) error {
				commands := make([][]string, len(args))
				for i, key := range args {
					commands[i] = []string{"DEL", key}
				}
				deleted := 0
				var failed []error
				for i, r := range keys.DoAll(ctx, commands...) {
					deleted += int(r.Reply.Int)
					if r.Err != nil {
						failed = append(failed, fmt.Errorf("%s: %w", args[i], r.Err))
					}
				}
				err := where.say(cmd, map[string]int{"deleted": deleted}, "%s deleted", humanize.Count(deleted, "key"))
				if err != nil || len(failed) > 0 {
					return errors.Join(append(failed, err)...)
				}
				if deleted == 0 && len(args) == 1 {
					return errMissing(args[0])
				}
				if deleted == 0 {
					return errors.New("none of the given keys exist")
				}
				return nil
			})
		},
	}
	where.add(cmd.Flags())
	where.addDatabase(cmd.Flags())
	return cmd
}

func newKeys() *cobra.Command {
	var where admin
	var null bool
	cmd := &cobra.Command{
		Use:   "keys [PATTERN]",
		Short: "List keys",
		Long: `List the keys of the cluster, or those that match a pattern, in order. If clients create or delete
keys meanwhile, these may be missing. The exit code is 1 if there are no keys. Newlines and the
like in names appear as \n; --null prints names unchanged. With
--json, a name that is not valid UTF-8 appears as {"key":"/w==","base64":true}.`,
		Example: `  raftkv keys
  raftkv keys 'user:*'
  raftkv keys --json | jq length
  raftkv keys --null 'tmp:*' | xargs -0 raftkv del`,
		Args: rangeArgs(0, 1, "one PATTERN: quote it, or the shell expands it to file names"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return where.onKeys(cmd, func(ctx context.Context, keys *keyspace) error {
				found, err := keys.scan(ctx, optionalArg(args, "*"))
				if said := kv.ReplyError(""); errors.As(err, &said) && said.Code() == "NOPERM" {
					return fmt.Errorf("%w; if your user is restricted to a key prefix, give a pattern with that prefix, such as 'shop:*'",
						err)
				}
				if err != nil {
					return err
				}
				names := make([]keyName, len(found))
				for i, key := range found {
					names[i] = keyName(key)
				}
				err = where.print(cmd, names, func(out io.Writer) error {
					if null {
						if len(found) == 0 {
							return nil // xargs would take a zero byte for the empty key
						}
						_, err := io.WriteString(rawWriter(out), strings.Join(found, "\x00")+"\x00")
						return err
					}
					return printKeys(out, found)
				})
				if err == nil && len(found) == 0 {
					err = errors.New("no keys found")
				}
				return err
			})
		},
	}
	where.add(cmd.Flags())
	where.addDatabase(cmd.Flags())
	cmd.Flags().BoolVarP(&null, "null", "0", false, "end each name with a zero byte instead of a newline, for xargs -0")
	return cmd
}

// printKeys prints a line for each key. A key with a newline must not look like two keys.
func printKeys(out io.Writer, keys []string) error {
	var lines strings.Builder // a bufio.Writer could split a character, which sanitize.Writer forbids
	for _, key := range keys {
		lines.WriteString(sanitize.Line(key) + "\n")
	}
	_, err := io.WriteString(out, lines.String())
	return err
}

// scan lists the keys that match a pattern, by a scan of all nodes that lead groups.
func (k *keyspace) scan(ctx context.Context, pattern string) ([]string, error) {
	leaders, err := k.cluster.Leaders(ctx)
	if err != nil {
		return nil, err
	}
	found := []string{}
	for _, addr := range leaders {
		for cursor := "0"; ; {
			page, err := k.DoAt(ctx, addr, "SCAN", cursor, "MATCH", pattern, "COUNT", "1000")
			if err != nil {
				return nil, err
			}
			if len(page.Elems) != 2 || page.Elems[1].Kind != kv.Array {
				return nil, fmt.Errorf("%s sent an invalid reply to SCAN", addr)
			}
			for _, key := range page.Elems[1].Elems {
				found = append(found, string(key.Str))
			}
			if cursor = string(page.Elems[0].Str); cursor == "0" {
				break
			}
		}
	}
	slices.Sort(found)
	return slices.Compact(found), nil // a slot that moved during the scan may be listed twice
}
