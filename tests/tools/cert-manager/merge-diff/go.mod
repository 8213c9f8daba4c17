// cert-manager uses version 6 of this library, but the libraries of Kubernetes 1.38 expect the
// types of version 7. This module gives the names that cert-manager uses to those types.
module sigs.k8s.io/structured-merge-diff/v6

go 1.27.0

require sigs.k8s.io/structured-merge-diff/v7 v7.0.1
