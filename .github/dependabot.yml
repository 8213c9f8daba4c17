version: 2
updates:
  - package-ecosystem: cargo
    directory: /
    schedule: { interval: weekly }
    groups:
      # kube and k8s-openapi have to match.
      kubernetes: { patterns: [kube, k8s-openapi] }
      minor: { update-types: [minor, patch] }
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: weekly }
    groups:
      actions: { patterns: ["*"] }
  # `make images` updates the images of /Dockerfile, because Dependabot does not read ARG lines.
  - package-ecosystem: docker
    directories: [/tests/e2e/node]
    schedule: { interval: weekly }
  - package-ecosystem: gomod
    directories: [/tests/tools/cert-manager, /tests/tools/control-plane, /tests/tools/helm]
    schedule: { interval: monthly }
    groups:
      tools: { patterns: ["*"] }
