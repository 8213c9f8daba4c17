# The one compiler of the tests and the releases. With `stable`, the new lints of a Rust release
# would fail unrelated pull requests, and a release would contain code that no test has run.
name: Rust
description: Installs the Rust toolchain, and makes it the default

inputs:
  target:
    description: A further target
    default: ""

outputs:
  version:
    description: The version of the toolchain
    value: ${{ steps.install.outputs.version }}

runs:
  using: composite
  steps:
    - id: install
      shell: bash
      env:
        RUST: 1.100.1
        TARGET: ${{ inputs.target }}
      run: |
        rustup toolchain install "$RUST" --profile minimal --component clippy,rustfmt ${TARGET:+--target "$TARGET"}
        rustup default "$RUST"
        echo "version=$RUST" >>"$GITHUB_OUTPUT"
