"""The Helm chart and the provider `kubernetes`."""

import json
import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path

from cluster import Cluster, https, run, until
from kubelet import Kubelet

CHART = Path(__file__).resolve().parents[2] / "packaging/helm"
WORKERS = 3


class Chart(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(Path(cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))))
        cls.addClassCleanup(cls.cluster.stop)
        run("kubectl", "create", "--filename", os.environ["SKEIN_TEST_SCHEMAS"])
        run("kubectl", "wait", "--for=condition=Established", "customresourcedefinitions", "--all")

    def install(self, namespace, **values):
        self.kubelet = Kubelet(self.cluster, namespace, Path(os.environ["SKEIN_TEST_PROGRAMS"]))
        self.addCleanup(lambda: [self.kubelet.remove(uid) for uid in list(self.kubelet.containers)])
        # The long batches still run when the fleet begins to shrink.
        groups = [
            {"name": "short", "datasets": 12, "batches": 4, "seconds": 5, "rows": 3},
            {"name": "long", "datasets": 1, "batches": 3, "seconds": 20, "rows": 3},
        ]
        self.world = self.kubelet.write("world/source", {"paced.json": json.dumps({"pace": 0.2, "groups": groups})}).parent
        self.kubelet.write("world/lake", {})
        self.kubelet.write("world/catalog", {})
        connections = {
            "legacy": {"kind": "hive-files", "warehouse": "/world/source"},
            "lake": {"kind": "iceberg", "catalogFile": "/world/catalog", "warehouse": "/world/lake"},
        }
        base = {
            "image": {"repository": "skein"},
            "config": {"connections": connections, "fleet": {"stableSeconds": 1}},
            "core": {"slots": 1},
            "workers": {"slots": 1, "max": WORKERS},
            "scaling": {"settings": {"finishWithin": "1s", "startup": "2s", "cooldown": "1s"}},
            "volumes": [{"name": "world", "hostPath": {"path": str(self.world)}}],
            "volumeMounts": [{"name": "world", "mountPath": "/world"}],
        }
        files = self.kubelet.write("values", {"base": json.dumps(base), "more": json.dumps(values)})
        self.helm = ["helm", "upgrade", "--install", "skein", CHART, "-n", namespace, "--create-namespace"]
        self.helm += ["--values", files / "base", "--values", files / "more"]
        run(*self.helm)

    def text(self, path, body=None):
        token = self.kubelet.secret("skein-tokens")["admin" if body else "viewer"]
        return https(f"https://{self.kubelet.services()['skein']}:7400{path}", token, "POST" if body else "GET", body)

    def get(self, path):
        return json.loads(self.text(path))

    def until(self, what, holds):
        try:
            until(what, lambda: self.kubelet.sync() or holds())
        except AssertionError:
            for log in sorted(self.kubelet.folder.glob("*.log")):
                print(f"== {log.name}\n{log.read_text()[-2500:]}")
            raise

    def grow_and_shrink(self, core, autoscale=lambda machines: None):
        def nodes():
            demand = self.get("/v1/fleet/demand")
            autoscale(demand["machines"])
            return demand["nodes"], len(self.kubelet.containers)

        self.until("the core votes", lambda: len(self.get("/v1/fleet")["voters"]) == nodes()[0] == core)
        source = {"connection": "legacy", "include": ["paced.*"]}
        spec = {"source": source, "target": {"connection": "lake"}, "approval": {"required": False}}
        metadata = {"name": "all", "owner": "team"}
        self.text("/v1/policies", {"apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": metadata, "spec": spec})
        self.until("all workers have joined", lambda: nodes() == (core + WORKERS,) * 2)
        self.until("all workers are gone", lambda: nodes() == (core, core))
        self.until("all is committed", lambda: self.get("/v1/status")["phases"] == {"committed": 13})
        calls = [json.loads(line) for trace in self.world.glob("lake/trace/*") for line in trace.read_text().splitlines()]
        begun = [call for call in calls if call["call"] == "begin_batch"]
        self.assertEqual(len(begun), self.get("/v1/status")["batches"], "no batch is begun twice")
        self.assertTrue(any("core" not in call["node"] for call in begun))
        self.assertEqual(self.get("/v1/events?kind=node_expired")["events"], [], "no pod is deleted before its drain")

    def test_every_variant_fits_the_schemas_and_the_restricted_pod_standard(self):
        run("kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted")
        for by in ("skein", "keda", "hpa"):
            values = f"image.repository=skein,scaling.by={by},monitoring.prometheus=true,monitoring.grafana=true"
            manifests = run("helm", "template", "skein", CHART, "--set", values)
            strict = ["--dry-run=server", "--validate=strict", "--warnings-as-errors"]
            self.assertIn("servicemonitor", run("kubectl", "create", *strict, "--filename=-", stdin=manifests))

    def test_keda_gets_the_modes_of_authentication_that_its_version_understands(self):
        for version, mode in (("2.17", "bearer"), ("2.18", "bearer,tls")):
            values = ["--set", "image.repository=skein,scaling.by=keda", "--set-string", f"scaling.kedaVersion={version}"]
            manifests = run("helm", "template", "skein", CHART, *values)
            self.assertIn(f"authMode: {mode}\n", manifests)
            self.assertEqual("parameter: cert," in manifests, "tls" in mode)

    def test_openshift_assigns_the_user_and_pods_take_labels_and_an_exact_autoscaler(self):
        values = "image.repository=skein,podLabels.use=true,scaling.by=hpa,scaling.exact=true"
        manifests = run("helm", "template", "skein", CHART, "--set", values, "--api-versions=security.openshift.io/v1")
        counts = [manifests.count(text) for text in ("runAsUser", "fsGroup:", '"use": "true"', "tolerance: '0'")]
        self.assertEqual(counts, [0, 0, 2, 2])

    def test_the_fleet_scales_its_deployment_and_survives_an_upgrade_and_the_loss_of_all_pods(self):
        self.install("default-values")
        self.grow_and_shrink(core=3)
        for file in ("alerts.yaml", "dashboard.json"):
            used = set(re.findall(r"skein_\w+", (CHART / "files" / file).read_text()))
            self.assertEqual(used - set(re.findall(r"skein_\w+", self.text("/metrics"))), set())

        secrets = [self.kubelet.secret(f"skein-{name}") for name in ("tokens", "tls", "join")]
        run(*self.helm)
        self.assertEqual([self.kubelet.secret(f"skein-{name}") for name in ("tokens", "tls", "join")], secrets)
        self.kubelet.call("pods", "DELETE")
        self.until("the core is ready again", lambda: [one.ready for one in self.kubelet.containers.values()] == [True] * 3)
        self.assertEqual(self.get("/v1/status?current=true")["phases"], {"committed": 13})

    def test_the_first_pod_joins_the_others_after_it_has_lost_its_volume(self):
        self.install("lost-volume")
        key = self.kubelet.folder / "data-skein-core-1/node/data/ca.key"
        self.until("the core votes and signs", lambda: len(self.get("/v1/fleet")["voters"]) == 3 and key.exists())
        lost = self.get("/v1/fleet")["answeredBy"]
        self.kubelet.serving_pod = "skein-core-1"
        self.until("the second pod votes", lambda: len(self.get("/v1/fleet")["voters"]) == 3)
        self.kubelet.remove(self.kubelet.call("pods/skein-core-0", "DELETE")["metadata"]["uid"])
        shutil.rmtree(self.kubelet.folder / "data-skein-core-0")
        self.until("a new node votes in its place", lambda: len(set(self.get("/v1/fleet")["voters"]) - {lost}) == 3)

    def test_an_autoscaler_that_follows_the_endpoint_stops_only_drained_pods(self):
        self.install("autoscaled", core={"replicas": 1}, scaling={"by": "keda"})
        scale = "/apis/apps/v1/namespaces/autoscaled/deployments/skein-workers/scale"
        self.grow_and_shrink(1, lambda machines: self.cluster.call(scale, "PATCH", {"spec": {"replicas": machines}}))

    def test_a_stateful_set_is_drained_from_its_last_pod(self):
        self.install("stateful", core={"replicas": 1})
        config = self.kubelet.call("configmaps/skein")["data"]
        config = {name: text.replace("deployment: skein-workers", "statefulSet: pool") for name, text in config.items()}
        self.kubelet.call("configmaps/skein", "PATCH", {"data": config})
        apps = "/apis/apps/v1/namespaces/stateful"
        spec = self.cluster.call(f"{apps}/deployments/skein-workers")["spec"] | {"podManagementPolicy": "Parallel"}
        self.cluster.call(f"{apps}/statefulsets", "POST", {"metadata": {"name": "pool"}, "spec": spec})
        rule = {"apiGroups": ["apps"], "resources": ["statefulsets/scale"], "verbs": ["get", "patch"]}
        role = "/apis/rbac.authorization.k8s.io/v1/namespaces/stateful/roles/skein-scaling"
        self.cluster.call(role, "PATCH", {"rules": [*self.cluster.call(role)["rules"], rule]})
        self.grow_and_shrink(core=1)
