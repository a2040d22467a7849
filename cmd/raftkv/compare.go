package main

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/compare"
	"raftkv/kv/admin/nodeclient"
)

// shownDifferences is how many keys are named without --json.
const shownDifferences = 20

func newCompare() *cobra.Command {
	o := compare.Options{Pause: time.Second}
	var out admin
	var insecure bool
	cmd := &cobra.Command{
		Use:   "compare FIRST SECOND",
		Short: "Compare all keys of two Redis servers or clusters",
		Long: `Compare the keys, values and times to live of two servers, in all databases, and name the keys that differ.
The exit code is 1 if some do. The command only reads. It reads a key that differs three more times, in case a
write was on its way.

A server is HOST:PORT, redis://USER:PASSWORD@HOST:PORT, or rediss://... for TLS. For a Redis Cluster name any
node, and for raftkv a standalone port. $NAME in place of a password is read from the environment; so is
SSL_CERT_FILE, for certificates of an authority of your own.`,
		Example: `  raftkv compare 127.0.0.1:6379 127.0.0.1:6001
  raftkv compare 'rediss://:$OLD_PASSWORD@old:6379' 'rediss://:$RAFTKV_PASSWORD@new:6001'`,
		Args: exactArgs("FIRST", "SECOND"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var both [2]*compare.Server
			for i := range both {
				how, addr, err := redisURL(args[i])
				if err != nil {
					return misuse{err}
				}
				how.Insecure = insecure
				if both[i], err = compare.Dial(how, addr); err != nil {
					return err
				}
				defer both[i].Close()
			}
			result, err := compare.Run(cmd.Context(), both[0], both[1], o)
			if err != nil {
				return err
			}
			if err := out.print(cmd, newComparisonJSON(result), func(w io.Writer) error { return printComparison(w, result) }); err != nil || len(result.Differences) == 0 {
				return err
			}
			return verdict{code: exitFailure}
		},
	}
	cmd.Flags().DurationVar(&o.Slack, "ttl-slack", 10*time.Second, "by how much times to live may differ")
	cmd.Flags().BoolVar(&out.json, "json", false, "print JSON, with all keys that differ")
	cmd.Flags().BoolVar(&insecure, "insecure", false, "send passwords to other machines even without TLS")
	return cmd
}

// redisURL parses a server address. Errors omit the address, because it may contain a password.
func redisURL(text string) (how nodeclient.Redis, addr string, err error) {
	if !strings.Contains(text, "://") {
		text = "redis://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "redis" && u.Scheme != "rediss" || u.Path != "" && u.Path != "/" {
		return how, "", errors.New("invalid server address: expected HOST:PORT or redis[s]://USER:PASSWORD@HOST:PORT, with no database number")
	}
	how.User = u.User.Username()
	if how.Password, _ = u.User.Password(); len(how.Password) > 1 && how.Password[0] == '$' {
		how.Password = cmp.Or(os.Getenv(how.Password[1:]), how.Password)
	}
	if u.Scheme == "rediss" {
		how.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	return how, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379")), nil
}

type comparisonJSON struct {
	Keys        int              `json:"keys"`
	Differences []differenceJSON `json:"differences"`
	Cut         bool             `json:"cut"` // the list is truncated
}

type differenceJSON struct {
	Database int     `json:"database"`
	Key      keyName `json:"key"`
	How      string  `json:"how"`
}

func newComparisonJSON(r compare.Result) comparisonJSON {
	out := comparisonJSON{Keys: r.Keys, Differences: []differenceJSON{}, Cut: r.Cut}
	for _, d := range r.Differences {
		out.Differences = append(out.Differences, differenceJSON{d.Database, keyName(d.Key), d.How})
	}
	return out
}

func printComparison(w io.Writer, r compare.Result) (err error) {
	for _, d := range r.Differences[:min(len(r.Differences), shownDifferences)] {
		fmt.Fprintf(w, "db%d %q: %s\n", d.Database, d.Key, d.How)
	}
	switch {
	case r.Cut:
		_, err = fmt.Fprintf(w, "stopped after %d keys: %d differ\n", r.Keys, len(r.Differences))
	case len(r.Differences) > 0:
		_, err = fmt.Fprintf(w, "keys compared: %d; different or missing: %d\n", r.Keys, len(r.Differences))
	default:
		_, err = fmt.Fprintf(w, "keys compared: %d; all are the same\n", r.Keys)
	}
	return err
}
