# Facts about the security of the project for scanners, in the format of https://github.com/ossf/security-insights-spec.
# The file needs full addresses: before the first release, replace HOME by the address of the repository.
header:
  schema-version: 2.2.0
  last-updated: "2026-12-20"
  last-reviewed: "2026-12-20"
  url: https://HOME/blob/main/SECURITY-INSIGHTS.yml
project:
  name: sriov-operator
  homepage: https://HOME
  administrators:
    - name: The maintainers
      primary: true
  repositories:
    - name: sriov-operator
      comment: The operator, its chart and its documentation
      url: https://HOME
  vulnerability-reporting:
    reports-accepted: true
    bug-bounty-available: false
    policy: https://HOME/blob/main/SECURITY.md
  documentation:
    design: https://HOME/blob/main/docs/develop/architecture.md
    quickstart-guide: https://HOME/blob/main/README.md
    detailed-guide: https://HOME/blob/main/docs/start/quick-start.md
    code-of-conduct: https://HOME/blob/main/CODE_OF_CONDUCT.md
    release-process: https://HOME/blob/main/docs/develop/releases.md
    support-policy: https://HOME/blob/main/docs/develop/releases.md#support-policy
    signature-verification: https://HOME/blob/main/docs/develop/releases.md#verify-a-release
repository:
  url: https://HOME
  status: active
  accepts-change-request: true
  accepts-automated-change-request: true
  core-team:
    - name: The maintainers
      primary: true
  documentation:
    contributing-guide: https://HOME/blob/main/CONTRIBUTING.md
    security-policy: https://HOME/blob/main/SECURITY.md
    dependency-management-policy: https://HOME/blob/main/deny.toml
  license:
    url: https://HOME/blob/main/LICENSE
    expression: Apache-2.0
  release:
    automated-pipeline: true
    distribution-points:
      - uri: https://HOME/releases
        comment: Binaries, manifests, checksums and the SBOM. The release notes name the registry of the image and the chart.
    changelog: https://HOME/blob/main/CHANGELOG.md
  security:
    assessments:
      self:
        comment: docs/security/threat-model.md describes the threat model, and names who can reach what with which permissions.
    tools:
      - name: cargo-deny
        type: SCA
        rulesets: [deny.toml]
        integration: { adhoc: true, ci: true, release: false }
        results: {}
      - name: clippy
        type: SAST
        rulesets: [pedantic]
        integration: { adhoc: true, ci: true, release: false }
        results: {}
      - name: proptest
        type: fuzzing
        rulesets: [default]
        integration: { adhoc: true, ci: true, release: false }
        results: {}
