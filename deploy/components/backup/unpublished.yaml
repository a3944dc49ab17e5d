# The kustomization that deploy/restore-site applies. site.yaml is your rendered overlay, and applying that undoes the patches.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - site.yaml

patches:
  # Whichever ingress controller, gateway or load balancer leads to this Service, it finds no pod.
  - target: {kind: Service, name: api}
    patch: |
      - {op: replace, path: /spec/selector/app.kubernetes.io~1component, value: unpublished}
  # In the cluster of the live site, a second Ingress could take that site's requests.
  - target: {kind: Ingress}
    patch: |
      $patch: delete
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata: {name: every-ingress}
  # A backup would supersede those of the live site, if this restore is only a rehearsal.
  - target: {kind: CronJob, name: photo-backup}
    patch: |
      - {op: replace, path: /spec/suspend, value: true}
