// Package discovery lets the members of a new cluster find each other through an existing cluster,
// the discovery service, which may run etcd or Holdfast. The package implements etcd's v3 discovery
// protocol, with the same keys:
//
//	/_etcd/registry/TOKEN/_config/size     "3": the number of members; set by the operator
//	/_etcd/registry/TOKEN/members/ID       "n1=http://10.0.0.1:2380", or with several URLs
//	                                       "n1=http://10.0.0.1:2380,n1=http://10.0.1.1:2380"
//
// ID is the member ID in hexadecimal, without leading zeros. It is derived from the member's peer
// URLs, with TOKEN as the cluster token. Each member puts its own key and waits until the number of
// keys reaches the size. The values of the first keys, in order of creation, form the value of
// --initial-cluster, which is the same on all members. A member that registers later is rejected.
//
// A token is valid for one cluster. Its keys are never deleted, so a member that restarts before
// the others have registered finds its own key.
package discovery
