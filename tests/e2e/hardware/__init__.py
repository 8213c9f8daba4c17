"""Tests an installed operator with one NIC of one node. docs/install/test-hardware.md describes the suite."""
