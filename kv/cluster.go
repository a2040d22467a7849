package kv

// ClusterHeader is the HTTP header that carries a cluster id. It is optional in a request, and makes nodes of other
// clusters reject the request. In a response it identifies the node's cluster, once the node has joined one.
const ClusterHeader = "Raftkv-Cluster"

// ClusterField is the field of CLUSTER INFO that holds the cluster id.
const ClusterField = "raftkv_cluster"
