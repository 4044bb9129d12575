"""The API server admits the chart's pods under the restricted Pod Security profile."""

import copy
import json

import pytest
from helm.chart import ALL_FEATURES, render
from release import Release


def test_every_object_is_valid_and_pods_are_restricted(kubelet):
    def submit(*objects):
        listing = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
        command = "create --dry-run=server --validate=strict --warnings-as-errors --filename -"
        return release.kubectl(command, given=listing)

    release = Release(kubelet, "admission")
    release.kubectl("label namespace admission pod-security.kubernetes.io/warn=restricted")
    # The Prometheus Operator's resource definitions are not installed.
    objects = [each for each in render(ALL_FEATURES) if "coreos" not in each["apiVersion"]]
    assert submit(*objects).count("created") == len(objects)

    (template,) = [each["spec"]["template"] for each in objects if each["kind"] == "StatefulSet"]
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": template["spec"]}
    pod["spec"]["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": "c"}})
    release.kubectl("create serviceaccount rejoin")
    submit(pod)

    as_root, with_capabilities, misspelt = (copy.deepcopy(pod) for _ in range(3))
    as_root["spec"]["securityContext"]["runAsUser"] = 0
    del with_capabilities["spec"]["containers"][0]["securityContext"]["capabilities"]
    misspelt["spec"]["tolerance"] = []
    for bad in as_root, with_capabilities:
        with pytest.raises(AssertionError, match=r'Forbidden.*violates PodSecurity "restricted'):
            submit(bad)
    with pytest.raises(AssertionError, match="unknown field"):
        submit(misspelt)
