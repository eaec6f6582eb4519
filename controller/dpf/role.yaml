# All that dpf-worker does in DPF's namespace. Bind it to the user of its kubeconfig.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: dpf-worker }
rules:
  - apiGroups: [provisioning.dpu.nvidia.com]
    resources: [dpunodes, dpudevices]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [provisioning.dpu.nvidia.com]
    resources: [dpus]
    verbs: [get, list, watch, delete]
  - apiGroups: [provisioning.dpu.nvidia.com]
    resources: [dpunodemaintenances]
    verbs: [get, list, watch, patch]
