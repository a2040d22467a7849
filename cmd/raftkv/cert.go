package main

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/kv/security/certs"
)

func newCert() *cobra.Command {
	var dir string
	var renew, overwrite, program bool
	cmd := &cobra.Command{
		Use:   "cert NODE [NODE...]",
		Short: "Make certificates for nodes that speak TLS",
		Long: `Make TLS certificates for nodes, and at the first call also their CA. A NODE is the host by which
others reach it, or several, separated by commas: 10.0.0.1,db1.example.com.

Copy to each node its certificate, its key and ca.crt. Keep ca.key: its holder can make nodes of
the cluster. Clients need only ca.crt. With --program, other programs get certificates that
nodes do not accept as a node's.

Certificates of your own CA also work. If that CA signs certificates for other programs, give
those of nodes the organizational unit "raftkv node".`,
		Example: `  raftkv cert 10.0.0.1 10.0.0.2 10.0.0.3
  raftkv cert --dir certs 10.0.0.1,db1.example.com
  raftkv cert --renew 10.0.0.1            # a running node takes it when its files change`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return misuse{errors.New("for which nodes? Name the hosts that they are reached by")}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			out := cmd.OutOrStdout()
			if renew && !overwrite && certs.LacksAuthority(dir) {
				return fmt.Errorf("%s has no CA to renew with: give --dir the folder with the cluster's ca.crt and ca.key", dir)
			}
			authority, made, err := certs.OpenAuthority(dir, overwrite)
			if err != nil {
				return halfAsk(err)
			}
			if made {
				fmt.Fprintf(out, "made the authority: %s/ca.crt, and ca.key, which stays where it is safe\n", dir)
			}
			for _, node := range args {
				issue := authority.Node
				if program {
					issue = authority.Program
				}
				hosts := strings.Split(node, ",")
				f, err := issue(hosts, renew || overwrite)
				switch {
				case errors.Is(err, fs.ErrExist):
					if err := authority.Verify(f, hosts, !program); err != nil {
						return fmt.Errorf("%s exists, but %w; --renew replaces it", f.Cert, err)
					}
					fmt.Fprintf(out, "%s has its certificate already, in %s; --renew makes another\n", node, f.Cert)
					continue
				case err != nil:
					return halfAsk(err)
				}
				if program {
					fmt.Fprintf(out, "%s: %s, %s and %s, for a program that is not a node\n", node, f.Cert, f.Key, f.CA)
					continue
				}
				fmt.Fprintf(out, "%s: --tls-cert %s --tls-key %s --tls-ca %s\n", node, f.Cert, f.Key, f.CA)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "certs", "folder for the CA and its certificates")
	cmd.Flags().BoolVar(&renew, "renew", false, "replace existing certificates")
	cmd.Flags().BoolVar(&program, "program", false, "make certificates for other programs, which nodes do not accept as nodes")
	cmd.Flags().BoolVar(&overwrite, "overwrite", false, "also replace keys without certificates; a new ca.key makes all earlier certificates invalid")
	return cmd
}

// halfAsk says what to do about a key without a certificate.
func halfAsk(err error) error {
	if errors.Is(err, certs.ErrHalf) {
		return fmt.Errorf("%w, or make both anew with --overwrite", err)
	}
	return err
}
