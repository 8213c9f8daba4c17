"""Tests an installed operator with one NIC of one node. docs/test-hardware.md describes the suite."""
