# The catalog with the bundle, for the Subscriptions of its own namespace. Replace the image with yours.
apiVersion: operators.coreos.com/v1alpha1
kind: CatalogSource
metadata:
  name: sriov-operator
spec:
  sourceType: grpc
  image: registry.example.com/sriov-operator-catalog:0.11.0
