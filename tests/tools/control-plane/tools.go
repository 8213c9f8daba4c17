//go:build tools

// Package controlplane pins the Kubernetes control plane of the tests and the demo, in go.mod and go.sum.
// No code imports it. build.sh builds the packages below.
package controlplane

import (
	_ "go.etcd.io/etcd/server/v3"
	_ "k8s.io/kubernetes/cmd/kube-apiserver"
	_ "k8s.io/kubernetes/cmd/kube-controller-manager"
	_ "k8s.io/kubernetes/cmd/kube-scheduler"
	_ "k8s.io/kubernetes/cmd/kubectl"
)
