package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/node"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/spelling"
	"raftkv/kv/security/certs"
)

func newConfig() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "config",
		Short:   "Check the configuration file of a node",
		Example: "  raftkv config check /etc/raftkv/raftkv.yaml",
	}
	family(cmd, newConfigCheck())
	return cmd
}

func newConfigCheck() *cobra.Command {
	return &cobra.Command{
		Use:   "check FILE",
		Short: "Say whether 'raftkv serve --config FILE' would accept the file",
		Long: `Check whether 'raftkv serve --config FILE' would accept the file, without starting a node. The
command also reads the password, certificate and token files that the file names.

The file is YAML with the flags of 'raftkv serve' by their names:

  data: /var/lib/raftkv
  redis: 10.0.0.1:7001
  join: [10.0.0.2:9001, 10.0.0.3:9001]
  max-memory: 2gb`,
		Example: "  raftkv config check /etc/raftkv/raftkv.yaml",
		Args:    exactArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			o := new(serveOptions)
			flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
			o.add(flags)
			o.file.path = args[0]
			if err := fromEnvironment(flags); err != nil {
				return err
			}
			o.file.path = args[0] // overrides the environment
			if err := o.complete(flags, cmd.ErrOrStderr()); err != nil {
				return err
			}
			if err := node.Check(o.config); err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			if err := checkFolder(&o.config, cmd.ErrOrStderr()); err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			if o.config.TLS.Given() {
				if _, err := certs.Load(o.config.TLS); err != nil {
					return fmt.Errorf("%s: %w", args[0], err)
				}
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s is good: %s\n", args[0], humanize.Count(len(o.file.settings), "setting"))
			return err
		},
	}
}

// checkFolder compares a configuration with its data folder. It only warns of settings that a start may add by flags or variables.
func checkFolder(c *node.Config, warn io.Writer) error {
	switch id, err := datadir.ReadIdentity(c.Dir); {
	case err != nil:
		return err
	case id != nil && c.ID != "" && c.ID != id.ID:
		return fmt.Errorf("the data folder %s belongs to node %s, not to %s", c.Dir, id.ID, c.ID)
	case id == nil && datadir.HasGroups(c.Dir):
		return fmt.Errorf("the node identity file %s is missing: restore it from a copy of the data folder", datadir.IdentityPath(c.Dir))
	case id == nil && (c.ID == "" || !c.Bootstrap && len(c.Join) == 0 && c.JoinToken == ""):
		fmt.Fprintf(warn, "warning: the data folder %s is new, so the first start needs an id, and bootstrap or join\n", c.Dir)
	}
	return nil
}

// configFlag names the file with the other flags of serve.
const configFlag = "config"

// fileSetting is a flag's value in a configuration file.
type fileSetting struct {
	value string
	line  int
}

// configFile is a node's YAML file. Its keys are the flag names of serve.
type configFile struct {
	path       string
	settings   map[string]fileSetting // by flag name, from the last read
	overridden map[string]bool        // flags set by the command line or a variable, which take precedence
}

// readSettings reads a configuration file.
func readSettings(path string) (map[string]fileSetting, error) {
	text, err := descriptor.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", configFlag, err)
	}
	return parseSettings(path, text)
}

// parseSettings parses the text of a configuration file. It joins the elements of a list with commas.
func parseSettings(path string, text []byte) (map[string]fileSetting, error) {
	var document, another yaml.Node
	documents := yaml.NewDecoder(bytes.NewReader(text))
	err := documents.Decode(&document)
	if err == nil {
		err = documents.Decode(&another)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(another.Content) > 0 && another.Content[0].Tag != "!!null" { // it would be ignored
		return nil, fmt.Errorf("%s:%d: found a second YAML document after ---: put all settings in one document",
			path, another.Content[0].Line)
	}
	said := make(map[string]fileSetting)
	if len(document.Content) == 0 {
		return said, nil // nothing but comments
	}
	top := document.Content[0]
	if top.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("%s:%d: invalid configuration file: expected settings such as `log-level: debug`", path, top.Line)
	}
	for i := 0; i+1 < len(top.Content); i += 2 {
		name, node := top.Content[i], top.Content[i+1]
		value, err := scalar(node)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %s: %w", path, name.Line, name.Value, err)
		}
		if before, twice := said[name.Value]; twice {
			return nil, fmt.Errorf("%s:%d: %s is already set on line %d", path, name.Line, name.Value, before.line)
		}
		said[name.Value] = fileSetting{value, name.Line}
	}
	return said, nil
}

// scalar returns a YAML value in command-line form.
func scalar(node *yaml.Node) (string, error) {
	switch {
	case node.Kind == yaml.ScalarNode && node.Tag == "!!null":
		return "", errors.New("the setting has no value: provide one, or write \"\" to leave it empty")
	case node.Kind == yaml.ScalarNode:
		return node.Value, nil
	case node.Kind != yaml.SequenceNode || len(node.Content) == 0:
		return "", errors.New("invalid setting: expected a single value or a non-empty list")
	}
	var members []string
	for _, member := range node.Content {
		value, err := scalar(member)
		if err != nil || member.Kind != yaml.ScalarNode {
			return "", errors.Join(errors.New("invalid list item: expected a string, number or boolean"), err)
		}
		members = append(members, value)
	}
	return strings.Join(members, ","), nil
}

// fill sets the flags that were not given from the file, if there is one.
func (c *configFile) fill(flags *pflag.FlagSet) error {
	if c.path == "" {
		return nil
	}
	c.overridden = make(map[string]bool)
	flags.Visit(func(f *pflag.Flag) { c.overridden[f.Name] = true })
	said, err := readSettings(c.path)
	if err != nil {
		return misuse{err}
	}
	// If the file has only one of bootstrap and join, a flag or variable that turns the other on replaces it.
	bootstraps, _ := strconv.ParseBool(said["bootstrap"].value)
	bootstrapGiven, _ := flags.GetBool("bootstrap")
	joinGiven, _ := flags.GetStringSlice("join")
	if (!bootstraps || said["join"].value == "") && (bootstrapGiven || len(joinGiven) > 0) {
		c.overridden["bootstrap"], c.overridden["join"] = true, true
	}
	for _, name := range slices.Sorted(maps.Keys(said)) {
		if err := c.set(flags, name, said[name]); err != nil {
			return misuse{err}
		}
	}
	c.settings = said
	return nil
}

// set applies the file's value to a flag, unless the command line or a variable overrides it.
func (c *configFile) set(flags *pflag.FlagSet, name string, s fileSetting) error {
	f := flags.Lookup(name)
	if f == nil || name == configFlag || name == "help" {
		var known []string
		flags.VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && f.Name != configFlag && f.Name != "help" {
				known = append(known, f.Name)
			}
		})
		hint := "`raftkv serve --help` lists the settings (omit the leading --)"
		if near := spelling.Nearest(name, known); len(near) > 0 {
			hint = "did you mean " + strings.Join(near, " or ") + "?"
		}
		return fmt.Errorf("%s:%d: unknown setting %q; %s", c.path, s.line, name, hint)
	}
	if c.overridden[name] {
		return nil
	}
	if err := flags.Set(name, s.value); err != nil {
		return fmt.Errorf("%s:%d: %w", c.path, s.line, flagError(err))
	}
	return nil
}

// warnIfReadable warns of a password in a file that other users can read.
func (c *configFile) warnIfReadable(warn io.Writer) {
	if _, given := c.settings["password"]; !given {
		return
	}
	warnOfPermissions(warn, c.path, "a password", 0o077)
}

// warnOfPermissions warns if a file that holds a secret has any of the permission bits in by.
func warnOfPermissions(warn io.Writer, path, holds string, by fs.FileMode) {
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm()&by == 0 || isMountedReadOnly(path) {
		return
	}
	cure := "chmod 600 " + path
	if file, ok := info.Sys().(*syscall.Stat_t); ok && os.Geteuid() != 0 && int(file.Uid) != os.Geteuid() {
		cure = fmt.Sprintf("chown %d %s && %s", os.Geteuid(), path, cure) // chmod alone would lock this process out
	}
	fmt.Fprintf(warn, "raftkv: %s holds %s, and other users can read it: %s\n", path, holds, cure)
}

// isMountedReadOnly is true of a container's secrets. Their mode says nothing about the host, where a folder may protect them.
func isMountedReadOnly(path string) bool {
	const readOnly = 1 // ST_RDONLY of Linux and MNT_RDONLY of macOS
	var mount syscall.Statfs_t
	return syscall.Statfs(path, &mount) == nil && mount.Flags&readOnly != 0
}

// otherPermissions are the permission bits for "other". The group's bits are allowed, because a group is how
// certificates and mounted secrets reach a program that is not root.
const otherPermissions = fs.FileMode(0o007)
