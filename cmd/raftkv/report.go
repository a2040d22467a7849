package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/report"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/diskfile"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/security/password"
)

// reportJSON is the JSON of `raftkv report`.
type reportJSON struct {
	File string `json:"file"`
	report.Contents

	hasLogsOrStatus bool
}

func newReport() *cobra.Command {
	var where admin
	var config string
	cmd := &cobra.Command{
		Use:   "report [FILE]",
		Short: "Collect diagnostics for a bug report, without keys, values or secrets",
		Long: `Pack logs, status, shard map, events, metrics, versions, configuration and the findings of
'raftkv doctor' into FILE, a .tar.gz, for a bug report. It also works if the cluster is down.

The logs come from --data: the folder of a local cluster, or of one node. So run it on each host.
The file contains names and addresses of nodes, but no keys, values, users, passwords or tokens.
It leaves out traces, because they contain keys.`,
		Example: `  raftkv report
  raftkv report --data /var/lib/raftkv --config /etc/raftkv/raftkv.yaml
  raftkv report --addr 10.0.0.1:8001 --tls-ca ca.crt bug.tar.gz`,
		Args: rangeArgs(0, 1, "one FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := optionalArg(args, "raftkv-report-"+time.Now().Format("20060102-150405")+".tar.gz")
			made, err := where.report(cmd, path, config)
			if err != nil && cmd.Context().Err() != nil {
				err = errors.New("the command was interrupted")
			}
			if err != nil {
				return fmt.Errorf("no report was made: %w", err)
			}
			err = where.print(cmd, made, func(out io.Writer) error {
				for _, lacks := range made.Missing {
					fmt.Fprintf(out, "without %s\n", lacks)
				}
				_, err := fmt.Fprintf(out, "%s: %s; check its contents before you share it\n", made.File,
					humanize.Count(len(made.Files), "file"))
				return err
			})
			if err == nil && !made.hasLogsOrStatus {
				err = errors.New("found no logs or cluster status for the report: " +
					"specify a data folder with --data, or a running node with --addr")
			}
			return err
		},
	}
	where.add(cmd.Flags())
	cmd.Flags().StringVar(&config, configFlag, "", "add the settings of this configuration file, without secrets")
	return cmd
}

// report writes a report. The file appears only when it is complete.
func (a *admin) report(cmd *cobra.Command, path, config string) (made reportJSON, err error) {
	folders, err := a.local.folders()
	if err != nil {
		return made, err
	}
	secrets := append(passwordsIn(os.Getenv(passwordFileVariable)), clusterPasswords().Newest(), os.Getenv("RAFTKV_JOIN_TOKEN"))
	var settings *nodeSettings
	var unread error
	if config != "" {
		text, err := descriptor.ReadFile(config)
		if err != nil {
			return made, fmt.Errorf("--%s: %w", configFlag, err)
		}
		if settings, unread = readNodeSettings(config); unread == nil {
			secrets = append(secrets, settings.secrets...)
		} else { // the error may explain why the node is down
			secrets = append(secrets, possibleSecrets(string(text))...)
		}
	}
	f, err := diskfile.Create(path)
	if err != nil {
		return made, err
	}
	end := reportPeriodically(cmd.Context(), func() { fmt.Fprintln(cmd.ErrOrStderr(), "still reading logs and asking nodes") })
	defer end()
	w := report.New(f, time.Now(), report.NewRedactor(secrets...))
	if unread != nil {
		w.AddMissing("configuration", unread)
	} else if settings != nil {
		err = w.AddJSON("configuration.json", settings)
	}
	if err == nil {
		err = a.fill(cmd, w, folders)
	}
	if err = errors.Join(err, cmd.Context().Err()); err == nil {
		err = w.Close()
	}
	if err != nil {
		return made, errors.Join(err, f.Discard())
	}
	hasStatus := slices.ContainsFunc(w.Files, func(file report.File) bool { return file.Name == "status.json" })
	return reportJSON{path, w.Contents, len(folders) > 0 || hasStatus}, f.Commit()
}

// fill adds everything except the configuration file to the report.
func (a *admin) fill(cmd *cobra.Command, w *report.Writer, folders []localcluster.Node) error {
	if err := w.AddJSON("version.json", versionOf()); err != nil {
		return err
	}
	found, err := runChecks(cmd, &a.askedNode)
	if err != nil {
		w.AddMissing("doctor", err)
	} else if err := w.AddJSON("doctor.json", found); err != nil {
		return err
	}
	c, err := a.cluster(cmd)
	if err != nil {
		return err
	}
	if err := w.Cluster(cmd.Context(), c); err != nil {
		return err
	}
	if len(folders) == 0 {
		w.AddMissing("logs", errors.New("no data folder found: give one with --data"))
	}
	for _, n := range folders {
		if err := cmd.Context().Err(); err != nil {
			return err
		}
		if len(n.Flags) > 0 {
			if err := w.AddJSON(n.ID+"/flags.json", report.Flags(n.Flags)); err != nil {
				return err
			}
		}
		if err := errors.Join(w.Folder(n.ID, n.Dir), w.Logs(n.ID, n.Dir)); err != nil {
			return err
		}
	}
	return nil
}

// folders lists the nodes under --data: all nodes of a local cluster, or a single node.
func (l *localCluster) folders() ([]localcluster.Node, error) {
	c, err := l.open("")
	if err != nil {
		return nil, err
	}
	nodes, err := c.Nodes()
	switch {
	case !errors.Is(err, localcluster.ErrNoCluster):
		return nodes, err
	case datadir.Begun(l.data):
		id, _ := datadir.Whose(l.data)
		return []localcluster.Node{{ID: cmp.Or(id, filepath.Base(c.Dir())), Dir: c.Dir()}}, nil
	case l.data != defaultData:
		return nil, fmt.Errorf("%s is not the folder of a cluster or node: name one with --data", l.data)
	}
	return nil, nil // the cluster may be elsewhere
}

// nodeSettings holds a configuration file's settings, and the secrets in it and in the files that it names.
type nodeSettings struct {
	File     string            `json:"file"`
	Settings map[string]string `json:"settings"`
	secrets  []string
}

// readNodeSettings reads a configuration file and redacts its secrets.
func readNodeSettings(path string) (*nodeSettings, error) {
	said, err := readSettings(path)
	if err != nil {
		return nil, err
	}
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	new(serveOptions).add(flags)
	s := &nodeSettings{File: path, Settings: make(map[string]string)}
	for name, setting := range maps.All(said) {
		if flags.Lookup(name) == nil {
			s.Settings["unknown"] = "a setting in line " + fmt.Sprint(setting.line) // it may contain a secret
			continue
		}
		s.Settings[name] = report.Setting(name, setting.value)
		if s.Settings[name] != setting.value {
			s.secrets = append(s.secrets, setting.value)
		}
	}
	s.secrets = append(s.secrets, passwordsIn(said["password-file"].value)...)
	if text, err := descriptor.ReadFile(said["join-token-file"].value); err == nil {
		s.secrets = append(s.secrets, string(text))
	}
	return s, nil
}

// possibleSecrets returns the values that may be secrets in an unparsable configuration file.
func possibleSecrets(text string) (out []string) {
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(line, ":")
		value = strings.Trim(strings.TrimSpace(value), `"'`)
		if report.Setting(strings.Trim(strings.TrimSpace(name), `"'`), value) != value {
			out = append(out, value)
		}
	}
	return out
}

// passwordsIn returns the passwords of a file, none if it cannot be read.
func passwordsIn(path string) []string {
	if path == "" {
		return nil
	}
	source, err := password.Open(path)
	if err != nil {
		return nil
	}
	return source.Valid()
}
