#!/usr/bin/env bash
# Builds the documentation site in target/site/html. The pages keep their paths, so that links work here and there.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# shellcheck source=tests/tools/programs.sh
source tests/tools/programs.sh

version=0.5.4
conda_version=0.5.2
PATH=$PWD/target/tools/bin:$PATH
# A compilation takes minutes, so any installed release of the same minor version is good enough.
if [[ $(mdbook --version 2>/dev/null) != *" v${version%.*}."* ]]; then
  if downloaded=$(conda_forge "mdbook=$conda_version" mdbook); then
    PATH=$downloaded:$PATH
  else
    echo "site: installing mdBook $version ..." >&2
    cargo install --quiet --locked --root target/tools mdbook@$version --no-default-features --features search
  fi
fi

rm -rf target/site
mkdir -p target/site/src
git ls-files -z --cached --others --exclude-standard '*.md' 'docs/*.svg' 'examples/*.yaml' LICENSE NOTICE deny.toml benches/instructions.json |
  xargs -0 tar -cf - | tar -xf - -C target/site/src
cp docs/book.toml docs/site.css target/site/
# The summary is at the root of the site, one folder above its place in the repository.
sed -E 's#\]\(([a-z])#](docs/\1#; s#\]\(\.\./#](#' docs/SUMMARY.md >target/site/src/SUMMARY.md
mdbook build target/site --dest-dir "$PWD/target/site/html"
echo "the site is in target/site/html/index.html"
