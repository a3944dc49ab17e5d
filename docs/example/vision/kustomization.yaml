# A pod for the stage vision: docs/guides/own-check.md.
# It copies the pod of monitor, with its volumes and its access to the servers.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [vision.yaml]
replacements:
  - source: {kind: Deployment, name: monitor, fieldPath: spec.template.spec}
    targets:
      - select: {kind: Deployment, name: vision}
        fieldPaths: [spec.template.spec]
