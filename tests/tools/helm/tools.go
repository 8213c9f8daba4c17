//go:build tools

// Package helm pins the two versions of Helm that the tests use, in go.mod and go.sum.
// No code imports it. build.sh builds the packages below.
package helm

import (
	_ "helm.sh/helm/v3/cmd/helm"
	_ "helm.sh/helm/v4/cmd/helm"
)
