#!/usr/bin/env bash
# Builds the documentation site in target/site/html. The pages keep their paths, so that links work here and there.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=0.5.4
mdbook=$PWD/target/tools/bin/mdbook
if [[ $("$mdbook" --version 2>/dev/null) != *"$version" ]]; then
  echo "site: installing mdBook $version ..." >&2
  cargo install --quiet --locked --root target/tools mdbook@$version --no-default-features --features search
fi

rm -rf target/site
mkdir -p target/site/src
# The examples that docs/develop/architecture.md links to.
examples=(
  src/api/features.rs
  src/api/pool_config.rs
  src/rules/node/config_daemon/known_errors.rs
  src/cli/commands/explain/node/hardware.rs
  src/cli/snapshot/images.rs
  src/cli/commands/status/mod.rs
  src/controllers/drain/conditions.rs
  src/controllers/leader.rs
  src/controllers/pools/mod.rs
  src/rules/render/components/metrics_exporter.rs
  src/rules/rollout/status/node.rs
  src/settings/components.rs
  src/caches/shared.rs
  src/rules/validate/pool_config.rs
)
git ls-files --cached --others --exclude-standard '*.md' 'docs/*.svg' 'examples/*.yaml' LICENSE deny.toml tests/data/seed.yaml benches/instructions.json "${examples[@]}" |
  xargs tar -c | tar -x -C target/site/src
cp docs/book.toml target/site/
# The summary is at the root of the site, one folder above its place in the repository.
sed -E 's#\]\(([a-z])#](docs/\1#; s#\]\(\.\./#](#' docs/SUMMARY.md >target/site/src/SUMMARY.md
"$mdbook" build target/site --dest-dir "$PWD/target/site/html"
echo "the site is in target/site/html/index.html"
