package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/operate"
	"raftkv/kv/wire"
	"raftkv/shard"
)

func newSlots() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "slots",
		Short:   "Move slots between groups while clients work",
		Example: `  raftkv slots move --slots 0-99,512 --to 2`,
	}
	family(cmd, newSlotsMove())
	return cmd
}

func newSlotsMove() *cobra.Command {
	var where admin
	var slots, reason string
	var to int64
	var wait bool
	cmd := &cobra.Command{
		Use:   "move",
		Short: "Move slots to a group while clients work, and wait until they are there",
		Long: `Move slots to a group while clients work, with one migration for each group that has some of them.
Ctrl-C stops only the command; 'raftkv migrations cancel' undoes a move. The balancer may move the
slots again, so turn it off first.`,
		Example: `  raftkv slots move --slots 0-99,512 --to 2
  raftkv slots move --slots 0-5460 --to 3 --reason "n1 is slow" --wait=false`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ranges, err := shard.ParseRanges(slots)
			if err == nil && (to < 1 || to > math.MaxUint32) {
				err = errors.New("--to takes the number of a group; `" + where.command("group", "list") + "` shows them")
			}
			if err != nil {
				return misuse{err}
			}
			c, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			if warning := c.MoveWarning(cmd.Context(), ranges, uint32(to)); warning != "" {
				fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
			}
			result, err := c.Move(cmd.Context(), ranges, uint32(to), reason, wait)
			if err != nil {
				return err
			}
			return errors.Join(where.say(cmd, result, "%s", result), result.Err())
		},
	}
	f := cmd.Flags()
	where.add(f)
	f.StringVar(&slots, "slots", "", "slots and ranges of slots, such as 0-99,512")
	f.Int64Var(&to, "to", 0, "the group that gets them")
	f.StringVar(&reason, "reason", "ordered by a person", "the reason, which migrations and events show")
	f.BoolVar(&wait, "wait", true, "wait until the slots are there")
	return cmd
}

func newMap() *cobra.Command {
	var where askedNode
	var epoch uint64
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "map",
		Short: "Show the shard map: which group owns which slots, and where its replicas are",
		Long: `Show the shard map: which group owns which slots, and which nodes have its replicas. Every change makes
a new map with the next epoch; --epoch shows earlier maps. If a group has many ranges of slots, the
table shows the first ones, and --json all.`,
		Example: `  raftkv map
  raftkv map --epoch 1
  raftkv map --json | jq '.groups[] | {id, slots}'`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			path := "/v1/map"
			if cmd.Flags().Changed("epoch") {
				path += fmt.Sprint("?epoch=", epoch)
			}
			m := new(shard.Map)
			raw, err := where.fetch(cmd.Context(), path, m)
			if err != nil {
				return err
			}
			if asJSON {
				_, err := cmd.OutOrStdout().Write(raw)
				return err
			}
			return printMap(cmd.OutOrStdout(), m)
		},
	}
	f := cmd.Flags()
	where.add(f)
	f.Uint64Var(&epoch, "epoch", 0, "the map of this epoch instead of the newest")
	f.BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

// printMap shows a map as tables.
func printMap(out io.Writer, m *shard.Map) error {
	fmt.Fprintf(out, "epoch %d\n\n", m.Epoch)
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NODE\tSTATE\tREDIS\tHTTP\tPEER")
	for _, n := range m.Nodes {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", n.ID, n.State, n.Redis, n.HTTP, n.Peer)
	}
	_ = t.Flush()
	fmt.Fprintln(out)
	fmt.Fprintln(t, "GROUP\tREPLICAS\tSLOTS")
	for _, g := range m.Groups {
		var replicas []string
		for _, r := range g.Replicas {
			text := r.ID
			if !r.Voter {
				text += " (no vote)"
			}
			replicas = append(replicas, text)
		}
		slots := cmp.Or(shard.BriefRanges(m.SlotsOf(g.ID)), "-")
		fmt.Fprintf(t, "%d\t%s\t%s\n", g.ID, strings.Join(replicas, " "), slots)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, x := range m.Migrations {
		fmt.Fprintf(out, "\n%s\n", operate.MigrationText(x))
	}
	return nil
}

func newHot() *cobra.Command {
	var where admin
	var top int
	cmd := &cobra.Command{
		Use:       "hot [nodes|slots|keys]",
		Short:     "Show where the load is",
		ValidArgs: []string{"nodes", "slots", "keys"},
		Long: `Show the load of the nodes, the hottest slots and the hottest keys, in operations per second with a
half-life of 5 s. OPS/S is the load that a node serves ("served" in JSON), and X MEAN is that divided
by the mean of all nodes. It includes local reads: those at the standalone port, or after READONLY.`,
		Example: `  raftkv hot
  raftkv hot keys --top 5
  raftkv hot nodes --json | jq '.nodes[].served'`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := cobra.MatchAll(cobra.MaximumNArgs(1), cobra.OnlyValidArgs)(cmd, args); err != nil {
				return misuse{err}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if top < 1 {
				return misuse{fmt.Errorf("--top %d: it is how many slots and keys are shown", top)}
			}
			c, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			h, err := c.Hot(cmd.Context(), top)
			if err != nil {
				return err
			}
			return where.print(cmd, h, func(out io.Writer) error { return operate.WriteHot(out, h, optionalArg(args, "")) })
		},
	}
	where.add(cmd.Flags())
	cmd.Flags().IntVar(&top, "top", 10, "how many slots and keys")
	return cmd
}

func newMigrations() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "migrations",
		Short: "Show the migrations that are under way, or cancel one",
		Example: `  raftkv migrations
  raftkv migrations list --json | jq '.[].slots'
  raftkv migrations cancel 41`,
	}
	list := newMigrationsList()
	family(cmd, list, newMigrationsCancel())
	cmd.Flags().AddFlagSet(list.Flags()) // alone, it lists
	cmd.RunE = list.RunE
	return cmd
}

func newMigrationsList() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:   "list",
		Short: "Show the migrations that are under way",
		Example: `  raftkv migrations list
  raftkv migrations list --json | jq '.[].slots'`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			migrations := []wire.Migration{}
			if _, err := where.fetch(cmd.Context(), "/v1/migrations", &migrations); err != nil {
				return err
			}
			return where.print(cmd, migrations, func(out io.Writer) error { return printMigrations(out, migrations) })
		},
	}
	where.add(cmd.Flags())
	return cmd
}

func printMigrations(out io.Writer, migrations []wire.Migration) error {
	if len(migrations) == 0 {
		_, err := fmt.Fprintln(out, "no migrations are under way")
		return err
	}
	for _, x := range migrations {
		text := operate.MigrationText(x.Migration)
		if x.Progress != nil {
			text += fmt.Sprintf("; %v after %v", x.Progress, operate.Elapsed(*x.Progress))
		} else {
			text += fmt.Sprintf("; no leader of group %d reports on it", x.From)
		}
		if _, err := fmt.Fprintln(out, text); err != nil {
			return err
		}
	}
	return nil
}

func newMigrationsCancel() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:   "cancel EPOCH",
		Short: "Undo a migration that is under way",
		Long: `Undo a migration that is under way; 'raftkv migrations' shows its epoch. The slots stay with their old
group. If the new group already answers clients, it is too late, and the migration finishes.

During the handover a cancel waits for a group that is down. It ends once 'raftkv node remove --force' has given
up all replicas of that group. But if the old group is lost, the new one keeps its keys for 'raftkv recover'.`,
		Example: `  raftkv migrations cancel 41`,
		Args:    exactArgs("EPOCH"),
		RunE: func(cmd *cobra.Command, args []string) error {
			epoch, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return misuse{fmt.Errorf("%q is not the epoch of a migration; `%s` shows them", args[0], where.command("migrations"))}
			}
			return where.changeMap(cmd, http.MethodDelete, fmt.Sprint("/v1/migrations/", epoch), nil,
				fmt.Sprintf("migration %d is being undone, unless the new owner serves already", epoch),
				fmt.Sprintf("migration %d is being undone already", epoch))
		},
	}
	where.add(cmd.Flags())
	return cmd
}
