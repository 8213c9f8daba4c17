#!/usr/bin/env bash
# Renders the alerts of the chart, and runs the tests of alerts.yaml with promtool.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

promtool=$(tests/tools/prometheus/provide.sh promtool)
helm=$(tests/tools/helm/build.sh --download)/helm4
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# A rule file has the content of the spec of a PrometheusRule.
"$helm" template sriov-network-operator deploy/chart --namespace sriov \
  --set monitoring.prometheusRule.enabled=true --show-only templates/monitoring/prometheusrule.yaml |
  sed '1,/^spec:$/d' >"$scratch/rules.yaml"
cp tests/tools/prometheus/alerts.yaml "$scratch"
cd "$scratch"
"$promtool" check rules rules.yaml
"$promtool" test rules alerts.yaml
