package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"raftkv/kv"
	"raftkv/kv/admin/operate"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/replication/archive"
	"raftkv/kv/security/password"
)

// Values of flags are checked when they are given, before anything is started.
var (
	_ pflag.Value = (*size)(nil)
	_ pflag.Value = (*autoSize)(nil)
	_ pflag.Value = (*choice)(nil)
	_ pflag.Value = (*topics)(nil)
	_ pflag.Value = (*hosts)(nil)
	_ pflag.Value = (*past)(nil)
	_ pflag.Value = (*holding)(nil)
)

// choice is one of a few words, in any letter case.
type choice struct {
	value   string
	allowed []string
}

func (c *choice) Set(text string) error {
	at := slices.IndexFunc(c.allowed, func(word string) bool { return strings.EqualFold(word, text) })
	if at < 0 {
		return fmt.Errorf("expected one of %s", strings.Join(c.allowed, ", "))
	}
	c.value = c.allowed[at]
	return nil
}

func (c *choice) String() string { return c.value }

func (*choice) Type() string { return "word" }

// autoSize is a size, or the word auto, which is its zero value. It is for a flag whose 0 differs from its default.
type autoSize struct {
	size
	given bool
}

func (a *autoSize) Set(text string) error {
	if strings.EqualFold(text, "auto") {
		*a = autoSize{}
		return nil
	}
	if err := a.size.Set(text); err != nil {
		return fmt.Errorf("%w, or auto", err)
	}
	a.given = true
	return nil
}

func (a *autoSize) String() string {
	if !a.given {
		return "auto"
	}
	return a.size.String()
}

// size is a number of bytes with a unit: 512mb, 1.5gb, 4096.
type size int64

var units = []struct {
	suffix string
	factor int64
}{{"gb", 1 << 30}, {"mb", 1 << 20}, {"kb", 1 << 10}}

func (s *size) Set(text string) error {
	n, ok := humanize.ParseSize(text, 1<<62)
	if !ok {
		return errors.New("expected a size in b, kb, mb or gb, such as 512mb or 1.5gb")
	}
	*s = size(n)
	return nil
}

func (s *size) String() string {
	for _, u := range units {
		if n := int64(*s); n >= u.factor && n%u.factor == 0 {
			return fmt.Sprintf("%d%s", n/u.factor, u.suffix)
		}
	}
	return strconv.FormatInt(int64(*s), 10)
}

func (*size) Type() string { return "size" }

// topics is a list of trace topics.
type topics []string

func (t *topics) Set(text string) (err error) {
	*t, err = eventlog.ParseTraceTopics(strings.ToLower(text))
	return err
}

func (t *topics) String() string {
	switch len(*t) {
	case 0:
		return "off"
	case len(eventlog.TraceTopics()):
		return "all"
	}
	return strings.Join(*t, ",")
}

func (*topics) Type() string { return "topics" }

// hosts is a comma-separated list of host names.
type hosts []string

func (h *hosts) Set(text string) error {
	for name := range strings.SplitSeq(text, ",") {
		if name = strings.TrimSpace(name); name == "" || strings.ContainsAny(name, ":/ ") {
			return fmt.Errorf("%q is not a host name: give names without port and scheme, such as db.example.com", name)
		}
		*h = append(*h, name)
	}
	return nil
}

func (h *hosts) String() string { return strings.Join(*h, ",") }

func (*hosts) Type() string { return "hosts" }

// past is the history retention: a duration and a size, or 0.
type past archive.Limits

func (h *past) Set(text string) error {
	var most size
	age, bytes, both := strings.Cut(text, ",")
	d, err := time.ParseDuration(age)
	if both && err == nil {
		err = most.Set(strings.TrimSpace(bytes))
	}
	if limits := (archive.Limits{Age: d, Bytes: int64(most)}); err == nil && (limits.Enabled() || text == "0") {
		*h = past(limits)
		return nil
	}
	return errors.New("expected DURATION,SIZE (such as 1h,2gb), or 0 to keep no history")
}

func (h *past) String() string {
	if !archive.Limits(*h).Enabled() {
		return "0"
	}
	most := size(h.Bytes)
	age := h.Age.String()
	if strings.HasSuffix(age, "m0s") { // the m keeps 30s from matching
		age = strings.TrimSuffix(age, "0s")
	}
	if strings.HasSuffix(age, "h0m") {
		age = strings.TrimSuffix(age, "0m")
	}
	return age + "," + most.String()
}

func (*past) Type() string { return "time,size" }

// holding is a lock's name and fencing token: NAME:TOKEN.
type holding struct {
	lock  string
	token int64
}

func (h *holding) Set(text string) error {
	at := strings.LastIndexByte(text, ':')
	if at > 0 {
		if token, err := strconv.ParseInt(text[at+1:], 10, 64); err == nil && token > 0 {
			h.lock, h.token = text[:at], token
			return nil
		}
	}
	return errors.New("expected NAME:TOKEN (a lock name and a fencing token from 'raftkv lock'), such as deploy:17")
}

func (h *holding) String() string {
	if h.lock == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", h.lock, h.token)
}

func (*holding) Type() string { return "name:token" }

// add adds the flag.
func (h *holding) add(f *pflag.FlagSet) {
	f.Var(h, "if-token", "write only if nobody has taken this lock since the holder with this token; the key must be in the lock's slot, such as {NAME}:state")
}

// do executes a command, fenced by the lock if one was given.
func (h *holding) do(ctx context.Context, keys *keyspace, words ...string) (kv.Reply, error) {
	if h.lock == "" {
		return keys.Do(ctx, words...)
	}
	return keys.DoFenced(ctx, h.lock, h.token, words...)
}

// environmentHelp ends the help of every command that has flags.
const environmentHelp = `
Every flag can also be set as an environment variable: --log-level is RAFTKV_LOG_LEVEL.
Flags override environment variables, and --data also overrides RAFTKV_ADDR.
`

// passwordVariable passes the password to nodes. A command line would be visible to every user of the machine.
const passwordVariable = operate.PasswordVariable

// otherVariable is the annotation that overrides the name of a flag's environment variable. It is needed where two
// commands have flags with the same name and different meanings.
const otherVariable = "variable"

// variableOf returns the name of a flag's environment variable.
func variableOf(f *pflag.Flag) string {
	if other := f.Annotations[otherVariable]; len(other) > 0 {
		return other[0]
	}
	return "RAFTKV_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
}

// fromEnvironment fills in flags that were not given from RAFTKV_* variables. An
// empty variable counts as not set.
func fromEnvironment(flags *pflag.FlagSet) error {
	var failed error
	// An address takes precedence over a folder, so RAFTKV_ADDR would override a typed --data. RAFTKV_DATA still applies beside
	// a typed --addr: report and doctor use both.
	dataTyped := flags.Changed("data")
	flags.VisitAll(func(f *pflag.Flag) {
		if dataTyped && f.Name == "addr" {
			return
		}
		name := variableOf(f)
		value := os.Getenv(name)
		if value == "" || f.Changed || failed != nil || f.Name == "help" || f.Name == "version" {
			return
		}
		if err := flags.Set(f.Name, value); err != nil {
			failed = misuse{fmt.Errorf("%s=%s: %w", name, value, flagError(err))}
		}
	})
	return failed
}

// refuseEmpty refuses flags whose empty value, as from an unset shell variable, would select everything or the present.
func refuseEmpty(flags *pflag.FlagSet, names ...string) error {
	for _, name := range names {
		if f := flags.Lookup(name); f.Changed && f.Value.String() == "" {
			return misuse{fmt.Errorf("--%s is empty: give it a value, or leave it out", name)}
		}
	}
	return nil
}

// refuseIgnored refuses flags that have no effect beside the flag mode. Their variables may be set for other commands.
func refuseIgnored(flags *pflag.FlagSet, mode string, names ...string) error {
	for _, name := range names {
		if f := flags.Lookup(name); f.Changed && os.Getenv(variableOf(f)) == "" {
			return misuse{fmt.Errorf("--%s has no effect with --%s: leave one of them out", name, mode)}
		}
	}
	return nil
}

// expandHome expands the ~ in --data=~/x, which shells do only for --data ~/x. Otherwise a folder named ~ would be
// created, which is dangerous to remove.
func expandHome(flags *pflag.FlagSet) error {
	data := flags.Lookup("data")
	if data == nil || !strings.HasPrefix(data.Value.String(), "~/") {
		return nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return err
	}
	return data.Value.Set(filepath.Join(home, data.Value.String()[2:]))
}

// passwordFileVariable names a file with the cluster's password, for every command.
const passwordFileVariable = passwordVariable + "_FILE"

const userHelp = "ACL user name for RAFTKV_PASSWORD; empty: the default user"

// passwords holds the flags that give a command one or more valid passwords.
type passwords struct {
	password     string
	passwordFile string
	filed        bool // the password comes from a configuration file, so that ps does not show it
}

func (p *passwords) add(f *pflag.FlagSet, what string) {
	f.StringVar(&p.password, "password", "", what+"; every user of this machine can see it, so prefer RAFTKV_PASSWORD or --password-file")
	f.StringVar(&p.passwordFile, "password-file", "",
		"password file, reloaded on change; the first line is the primary password, and further lines are also accepted; "+
			"'# ' begins a comment")
}

// settle reads the file, if one is given, and warns of a password that others can see.
func (p *passwords) settle(f *pflag.FlagSet, warn io.Writer) (*password.Source, error) {
	if p.passwordFile != "" {
		path, err := filepath.Abs(p.passwordFile)
		if err != nil {
			return nil, err
		}
		source, err := password.Open(path)
		if err != nil {
			return nil, err
		}
		warnOfPermissions(warn, path, "a password", otherPermissions)
		warnOfPasswords(warn, source)
		p.password = source.Newest()
		return source, f.Set("password-file", path) // absolute, for nodes started from another directory
	}
	if p.password != "" && !p.filed && p.password != os.Getenv(passwordVariable) {
		fmt.Fprintln(warn, "raftkv: every user of this machine can see --password, in ps: use RAFTKV_PASSWORD or --password-file")
	}
	source := password.Fixed(p.password)
	warnOfPasswords(warn, source)
	return source, nil
}

func warnOfPasswords(warn io.Writer, source *password.Source) {
	for _, text := range source.Warnings() {
		fmt.Fprintln(warn, "raftkv: warning:", sanitize.Line(text))
	}
}

// settle resolves a node's password. It rejects an empty variable instead of running without a password.
func (s *settings) settle(f *pflag.FlagSet, warn io.Writer) (*password.Source, error) {
	if value, given := os.LookupEnv(passwordVariable); given && value == "" && s.passwordFile == "" && !f.Changed("password") {
		return nil, misuse{fmt.Errorf("%s is empty: set it to the password, or unset it to run without one", passwordVariable)}
	}
	return s.passwords.settle(f, warn)
}

// clusterPasswords returns the password source for requests to nodes: the environment variable, or else the first password
// in the password file. With neither, no password is sent, and a node that requires one returns an error.
func clusterPasswords() *password.Source {
	if value := os.Getenv(passwordVariable); value != "" {
		return password.Fixed(value)
	}
	if path := os.Getenv(passwordFileVariable); path != "" {
		if source, err := password.Open(path); err == nil {
			return source
		}
	}
	return nil
}
