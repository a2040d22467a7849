# This host's raftkv node: any flag of `raftkv serve` by its name. To try the file:
# runuser -u raftkv -- raftkv config check /etc/raftkv/raftkv.yaml
data: /var/lib/raftkv

# The node's name, and addresses that the other hosts reach. Its folder keeps them from the
# first start on.
# id: n1
# redis: 10.0.0.1:7001
# http: 10.0.0.1:8001
# peer: 10.0.0.1:9001
# For programs that know one Redis server instead of a cluster:
# standalone-addr: 10.0.0.1:6001

# They take TLS and a password.
# tls-cert: /etc/raftkv/node.crt
# tls-key: /etc/raftkv/node.key
# tls-ca: /etc/raftkv/ca.crt
# password-file: /etc/raftkv/password

# The same on all hosts. Set both: the first node of the list then begins a cluster only if the
# others answer that they have none.
# bootstrap: true
# join: [10.0.0.1:9001, 10.0.0.2:9001, 10.0.0.3:9001]
