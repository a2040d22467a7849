package node

import (
	"errors"
	"fmt"
	"slices"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/security/certs"
	"raftkv/kv/security/clustersecret"
	"raftkv/shard/agreed"
)

// useToken parses the join token, if any, and adds its addresses to c.Join.
func (c *Config) useToken() (*clustersecret.Token, error) {
	if c.JoinToken == "" {
		return nil, nil
	}
	if c.Bootstrap {
		return nil, errors.New("cannot use --bootstrap with a join token: either create a new cluster or join an existing one")
	}
	token, err := clustersecret.ParseToken(c.JoinToken)
	if err != nil {
		return nil, err
	}
	c.Join, c.invited = append(slices.Clone(c.Join), token.Join...), token.Cluster
	return &token, nil
}

// saveTokenSecret stores the token's secret, if there is a token, unless the folder belongs to another cluster.
func saveTokenSecret(id *datadir.Identity, dir string, token *clustersecret.Token) error {
	if token == nil || id.Cluster != "" && id.Cluster != token.Cluster {
		return nil
	}
	return clustersecret.Write(dir, token.Held())
}

func (n *Node) openKeys() (*clustersecret.Keys, error) {
	keys, err := clustersecret.Open(clustersecret.Options{Dir: n.config.Dir, Passwords: n.config.Passwords.Valid, Cluster: n.folder.Cluster, Raised: func() bool {
		return n.cluster.FeatureLevel() >= agreed.SecretLevel
	}})
	if err != nil || n.credentials == nil || n.credentials.ForNode() {
		return keys, err
	}
	if keys.Certified() {
		return nil, fmt.Errorf("cannot use %s as this node's TLS certificate: %w", n.config.TLS.Cert, certs.ErrNotForNode)
	}
	n.log.Warn("this node's certificate does not say that it is a node's, so a program with one of the same authority can pass for a node if it knows the cluster's password: renew it with `raftkv cert --renew`",
		"topic", "node", "file", n.config.TLS.Cert)
	return keys, nil
}

// hasNodeCert reports whether the node has a node certificate, as opposed to a client's.
func (n *Node) hasNodeCert() bool { return n.credentials != nil && n.credentials.ForNode() }
