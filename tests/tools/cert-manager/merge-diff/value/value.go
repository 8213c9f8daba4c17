package value

import "sigs.k8s.io/structured-merge-diff/v7/value"

type FieldList = value.FieldList

var NewValueInterface = value.NewValueInterface
