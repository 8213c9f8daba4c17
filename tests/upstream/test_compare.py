import shutil
import tempfile
import unittest
from pathlib import Path

from compare import HERE, UPSTREAM_CHART, differences, read_facts

PROJECT = HERE.parent.parent


class Comparison(unittest.TestCase):
    def setUp(self):
        """Makes a checkout that has the facts of this project."""
        self.checkout = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.chart = self.checkout / UPSTREAM_CHART
        shutil.copytree(PROJECT / "deploy/chart", self.chart)
        templates = self.chart / "templates"
        (templates / "supported-nics.yaml").rename(templates / "configmap.yaml")
        (templates / "config-daemon/rbac.yaml").rename(templates / "role.yaml")
        (templates / "operator.yaml").write_text("- name: RESOURCE_PREFIX\n")
        (self.checkout / "main.go").write_text('AFeatureGate = "metricsExporter"\n')

    def edit(self, path, old, new):
        path.write_text(path.read_text().replace(old, new, 1))

    def found(self, explained):
        return list(differences(read_facts(self.checkout, PROJECT), explained))

    def test_each_subject_names_its_new_fact_unless_it_is_explained(self):
        self.assertEqual(self.found({}), [])
        self.edit(self.chart / "crds/sriovnetwork.openshift.io_sriovnetworknodestates.yaml", "adminMac:", "newMac:")
        self.edit(self.chart / "values.yaml", "cniBinPath:", "newPath:")
        self.edit(self.chart / "values.yaml", "kube-rbac-proxy:v", "kube-rbac-proxy:v9")
        self.edit(self.checkout / "main.go", '"metricsExporter"', '"newGate"; os.Getenv("NEW_VARIABLE")')
        self.edit(self.chart / "templates/configmap.yaml", "8086 158a", "8086 ffff")
        self.edit(self.chart / "templates/role.yaml", "[nodes]", "[secrets]")
        found = "\n".join(self.found({}))
        for fact in ("Vfs[].newMac", "operator.newPath", "Proxy v9", "newGate", "NEW_VARIABLE", "8086 ffff", "patch secrets"):
            self.assertIn(fact, found)
        self.assertNotIn("newGate", "\n".join(self.found({"feature gate": {"a reason": ["newGate"]}})))

    def test_a_new_field_is_one_difference(self):
        self.edit(self.chart / "crds/sriovnetwork.openshift.io_sriovnetworkpoolconfigs.yaml", "otherConfig:", "newConfig:")
        self.assertEqual(self.found({}), ["field: SriovNetworkPoolConfig v1 spec.ovsHardwareOffloadConfig.newConfig (object)"])

    def test_a_subject_without_facts_is_no_agreement(self):
        (self.checkout / "main.go").write_text("")
        self.assertIn("feature gate: none found", self.found({})[0])
